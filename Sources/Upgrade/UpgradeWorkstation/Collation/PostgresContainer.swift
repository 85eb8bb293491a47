import DaemonQueries
import Reporting
import UpgradeAgent
import UpgradeDriver

/// PostgreSQL in a bundle, or under a container's agent. The driver cannot log in there, but such a server sorts as its
/// image does, whatever the host has.
struct PostgresContainer {
    private static let engines = ["docker", "podman", "rkt"]

    let id: String
    private let image: String
    /// The paths of its mounts, on either side.
    private let paths: [String]

    /// `resources` are the primitives of `cib`.
    static func all(in cib: CIBElement, with resources: [ConfiguredResource]) -> [PostgresContainer] {
        let servers = Set(resources.filter { $0.postgresDirectory != nil }.map(\.id))
        let bundles = cib.descendants("bundle").compactMap { bundle -> PostgresContainer? in
            let engine = bundle.children.first { engines.contains($0.name) }
            let mappings = bundle.descendants("storage-mapping").flatMap { [$0["source-dir"], $0["target-dir"]] }
            return PostgresContainer(
                bundle["id"] ?? "",
                image: engine?["image"],
                mounts: mappings + [engine?["options"]],
                hasServer: bundle.descendants("primitive").contains { servers.contains($0["id"] ?? "") }
            )
        }
        return bundles
            + resources.filter { engines.contains($0.type) }.compactMap {
                PostgresContainer($0.id, image: $0["image"], mounts: [$0["run_opts"]], hasServer: false)
            }
    }

    private init?(_ id: String, image: String?, mounts: [String?], hasServer: Bool) {
        guard hasServer || image?.contains(/postgres|pgsql|postgis|timescale/) == true else { return nil }
        self.id = id
        self.image = image ?? ""
        let words = mounts.compactMap(\.self).joined(separator: " ").split { $0.isWhitespace || "=,:\"'".contains($0) }
        paths = words.filter { $0.hasPrefix("/") }.map(String.init)
    }

    /// Why a changed node may sort differently, and what to do about that. Only a patch run leaves a node its images.
    func doubt(keepsImages: Bool) -> (cause: String, remedy: String)? {
        let libraries = #/\/(usr/?)?(lib(64)?/?((locale|lib(c[.-]|icu)|[^/]+-linux-gnu).*)?)?/#
        if let path = paths.first(where: { $0.wholeMatch(of: libraries) != nil }) {
            return ("it mounts \(path), and so may sort as its host does", "remove that mount")
        }
        guard !keepsImages, !image.contains("@sha256:") else { return nil }
        return ("a new system may pull another image under the name \(image)", "name the image by its digest")
    }
}
