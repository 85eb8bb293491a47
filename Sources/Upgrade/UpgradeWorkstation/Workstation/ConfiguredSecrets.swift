import CmanConversion
import Configuration
import LinuxRuntime
import Masking

/// The passwords in a CIB or a cluster.conf. Tools and hooks can print them without any marker.
enum ConfiguredSecrets {
    /// Empty for a file that is not XML, which `plan` refuses.
    static func values(in file: [UInt8]) -> [String] {
        // cluster.conf may be in Latin-1.
        let text = (try? ClusterConfDocument(bytes: file, file: "").text).map { Array($0.utf8) } ?? file
        return (try? SourceElement(parsing: text, as: .utf8, file: "")).map(values(below:)) ?? []
    }

    private static func values(below element: SourceElement) -> [String] {
        var parameters = element.attributes
        if element.name == "nvpair" { parameters = [parameters["name"] ?? "": parameters["value"] ?? ""] }
        return parameters.flatMap { Secrets.values(inParameter: $0.key, $0.value) }
            + element.children.flatMap(values(below:))
    }
}

extension PlanDirectory {
    /// Those of the configuration that `plan` has saved.
    var configuredSecrets: [String] {
        ["cib.xml", "original-cluster.conf"].compactMap { try? SmallFile.read("\(path)/\($0)") }
            .flatMap(ConfiguredSecrets.values(in:))
    }
}
