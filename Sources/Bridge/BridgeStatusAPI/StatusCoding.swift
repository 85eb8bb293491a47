import Bridging
import Reporting

/// The JSON form of a bridge's status.
///
/// The Totem side is written under the key `corosync` as well as under `totem`, because the manual shows both.
package enum StatusCoding {
    package static func encode(_ document: StatusDocument) throws -> String {
        try JSON.line(Answer(document: document))
    }

    package static func decode(_ bytes: some Sequence<UInt8>) throws -> StatusDocument {
        var document = try JSON.read(StatusDocument.self, from: bytes)
        document.totem.name = SideID.totem.name
        return document
    }

    /// A status with both names.
    private struct Answer: Encodable {
        enum CodingKeys: CodingKey {
            case totem
        }

        var document: StatusDocument

        func encode(to encoder: any Encoder) throws {
            var earlier = document
            earlier.totem.name = StatusDocument.CodingKeys.totem.rawValue
            try earlier.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(document.totem, forKey: .totem)
        }
    }
}
