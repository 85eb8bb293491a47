import Compat

extension QuorumRule {
    /// Rings to run it in: ours first, last and in the middle, and of one kind alone.
    var rings: [String] {
        switch self {
        case .twoNode: ["rc", "cr", "cc", "rr"]
        case .waitForAll: ["rcc", "crc", "ccr", "ccc", "rrr"]
        case .lastManStanding, .allowDownscale, .tieBreaker: ["rccr", "crrc", "rcrc", "crcc", "cccc", "rrrr"]
        }
    }
}
