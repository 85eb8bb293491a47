import Configuration
import PacemakerConfiguration
import WireFormat

/// Something that identifies a service in both rgmanager and Pacemaker.
enum ServiceClaim: Hashable, CustomStringConvertible {
    case name(String)
    case address(String)
    case device(String)
    case volumeGroup(String)
    case script(String)

    var description: String {
        switch self {
        case .name(let name): "the name \(name)"
        case .address(let address): "the address \(address)"
        case .device(let device): "the device \(device)"
        case .volumeGroup(let group): "the volume group \(group)"
        case .script(let script): "the init script \(script)"
        }
    }

    static func all(of service: ClusterConfServices.Service) -> [ServiceClaim] {
        let claims = service.resources.compactMap { resource -> ServiceClaim? in
            switch resource.type {
            case .ip: resource.address.map(normalizedAddress)
            case .fs, .clusterfs: resource["device"].map(device)
            case .lvm: resource["vg_name"].map(volumeGroup)
            case .script: resource["file"].map(normalizedScript)
            default: nil
            }
        }
        return [.name(service.name), .name(service.qualifiedName)] + claims
    }

    static func all(of primitive: Resource, in cib: BridgedCIB) -> [ServiceClaim] {
        func values(_ names: BridgedCIB.Name...) -> [String] { names.flatMap(primitive.parameters.values) }
        let lineage = cib.lineage(of: primitive)
        var claims = (lineage.map(\.id) + lineage.flatMap { $0.meta.values(of: .formerName) }).map(name)
        claims += values(.ip, .ipv6addr).map(normalizedAddress)
        claims += values(.device).map(device)
        claims += values(.vgname, .volgrpname).map(volumeGroup)
        if values(.wrappedType) == ["script"] { claims += values(.file).map(normalizedScript) }
        if ["lsb", "service", "systemd"].contains(primitive.standard) {
            claims.append(normalizedScript(String(primitive.type)))
        }
        return claims
    }

    private static func normalizedAddress(_ text: String) -> ServiceClaim {
        let host = String(text.prefix { $0 != "/" })
        return .address(IPAddress(host).map { "\($0)" } ?? host)
    }

    private static func normalizedScript(_ path: String) -> ServiceClaim {
        let file = path.split(separator: "/").last ?? ""
        let suffix = ".service"
        return .script(String(file.hasSuffix(suffix) ? file.dropLast(suffix.count) : file))
    }
}
