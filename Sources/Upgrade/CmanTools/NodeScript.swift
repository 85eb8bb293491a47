import Reporting

/// The files in Scripts, which only define shell functions.
package enum NodeScript: Sendable, CaseIterable {
    case common, session, survey, steps, cmanChanges, storageProbes, resourceProbes, storageChanges, inventory
    case serviceFacts

    /// bash reads a pipe byte by byte, so comments and indentation stay here.
    private static let texts = Dictionary(
        uniqueKeysWithValues: allCases.map { ($0, lines(of: $0.source).joined(separator: "\n") + "\n") }
    )
    private static let quotedTexts = texts.mapValues(quotedPieces)
    private static let usualPieceSize = 1024
    /// A shell copies a variable to append to it, so a long text gets larger pieces.
    private static let mostPieces = 32

    /// Defines the functions of `scripts`, and all that those call.
    package static func library(of scripts: [NodeScript]) -> String {
        needed(by: scripts).compactMap { texts[$0] }.joined()
    }

    /// The same in quoted pieces.
    package static func quotedLibrary(of scripts: [NodeScript]) -> [String] {
        needed(by: scripts).flatMap { quotedTexts[$0] ?? [] }
    }

    /// Splits `text` between its lines, into at least one piece.
    package static func quotedPieces(of text: String) -> [String] {
        let size = max(usualPieceSize, text.utf8.count / mostPieces)
        var rest = text.utf8[...]
        var pieces: [String] = []
        repeat {
            let end = rest.dropFirst(size).firstIndex(of: UInt8(ascii: "\n")) ?? rest.endIndex
            pieces.append(Shell.quoted(String(decoding: rest[..<end], as: UTF8.self)))
            rest = rest[end...]
        } while !rest.isEmpty
        return pieces
    }

    private static func needed(by scripts: [NodeScript]) -> [NodeScript] {
        allCases.filter(Set(scripts + scripts.flatMap(\.dependencies) + [.common]).contains)
    }

    /// Without comments and indentation.
    package static func lines(of source: String) -> [Substring] {
        source.utf8.split(separator: UInt8(ascii: "\n")).map { Substring($0).drop { $0 == " " } }
            .filter { !$0.hasPrefix("#") }
    }

    private var dependencies: [NodeScript] {
        switch self {
        case .common, .session, .survey, .storageProbes: []
        case .steps: [.survey]
        case .cmanChanges: [.survey, .steps]
        case .resourceProbes, .serviceFacts: [.storageProbes]
        case .storageChanges: [.survey, .steps, .storageProbes]
        case .inventory: [.session, .storageProbes]
        }
    }

    private var source: String {
        switch self {
        case .common: EmbeddedFiles.common_sh
        case .session: EmbeddedFiles.session_sh
        case .survey: EmbeddedFiles.survey_sh
        case .steps: EmbeddedFiles.steps_sh
        case .cmanChanges: EmbeddedFiles.cman_changes_sh
        case .storageProbes: EmbeddedFiles.storage_probes_sh
        case .resourceProbes: EmbeddedFiles.resource_probes_sh
        case .storageChanges: EmbeddedFiles.storage_changes_sh
        case .inventory: EmbeddedFiles.inventory_sh
        case .serviceFacts: EmbeddedFiles.service_facts_sh
        }
    }
}
