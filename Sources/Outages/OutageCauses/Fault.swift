import OutageLedger

/// One fault of the ring, or one planned change: its place, and the causes that fit.
package struct Fault {
    package enum Nature {
        /// A daemon did not run.
        case absence
        /// Running nodes, or nodes of unknown state, had no contact.
        case separation
        /// One of several links was down.
        case link
        /// It disturbs the whole ring, and can cost any member.
        case disturbance
        /// It leaves the ring alone.
        case bystander
        /// Only its effect on the ring was seen.
        case symptom
        /// A fence, which is a part of another incident.
        case fence
    }

    /// A step of the reasoning, for `--explain`.
    package struct Reason: Hashable {
        package let name: String
        package let text: String

        package init(_ name: String, _ text: String) {
            self.name = name
            self.text = text
        }
    }

    package let nature: Nature
    /// One if it has a witness. The most common come first.
    package var causes: [Cause]
    /// The hosts at fault; empty unless the place is known.
    package var hosts: [Host]
    /// The hosts that it is about, whether or not they are at fault.
    package var involved: [Host]
    package var from: Int64
    package var until: Int64
    package var isOpen = false
    /// What happened, without a list of possible causes.
    package var summary: String
    package var evidence: [String] = []
    package var frames: [Int] = []
    package var links: [Int] = []
    package var settings: [Setting] = []
    package var reasons: [Reason] = []
    /// What would look the same in this input.
    package var doubts: [String] = []
    /// Whether it is an alarm even though it cost no member.
    package var isGrave = false
    /// Whether it may as well have been intended.
    package var mayBePlanned = false
    /// The failed pairs that it explains.
    package var pairs: Set<Pair> = []

    package init(_ nature: Nature, _ causes: Set<Cause>, of hosts: [Host], from: Int64, until: Int64, _ summary: String)
    {
        self.nature = nature
        self.causes = Cause.allCases.filter(causes.contains)
        self.hosts = hosts
        involved = hosts
        self.from = from
        self.until = max(from, until)
        self.summary = summary
    }

    package var isPlanned: Bool { causes.allSatisfy(\.isPlanned) }

    mutating func cite(_ text: String, frames: [Int]) {
        if !evidence.suffix(64).contains(text) { evidence.append(text) }
        self.frames += frames.filter { $0 > 0 }
    }

    mutating func cite(_ fact: Fact) { cite(fact.text, frames: fact.frames) }

    mutating func cite(_ event: NodeEvent) { cite(event.text, frames: [event.sighting.moment.frame]) }
}
