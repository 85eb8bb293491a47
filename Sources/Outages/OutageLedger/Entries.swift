import TotemWire

/// Something that happened to one node.
package struct NodeEvent {
    package enum Kind: String {
        case started
        /// A peer's ring took it in, or it was heard for the first time.
        case joined
        /// A line or a message says that it was stopped.
        case stopped
        /// The ring went on without it, and did not wait for it.
        case left
        case crashed, panicked, killed
        /// Kernel cman announced that it cannot stay a member.
        case gaveUp = "gave-up"
        /// Its host reported the port as closed, with no time for a boot since the daemon's last sign.
        case portClosed = "port-closed"
        /// The same after a time in which nobody asked.
        case portFoundClosed = "port-found-closed"
        /// The same after a time in which the host answered nothing.
        case portClosedLate = "port-closed-late"
        case booted
        /// Its own capture ended just as its peers lost it.
        case recordingEnded = "recording-ended"
        /// It did not run, although it existed.
        case paused
        /// Its own capture has no packet of it, and does not show why.
        case fellSilent = "fell-silent"
        case fenced
        case carrierLost = "carrier-lost"
    }

    package let host: Host
    package let kind: Kind
    package let sighting: Sighting
    /// The last sign of the daemon before, for what is noticed only afterwards. Nil if there is none.
    package var earliest: Int64?
    /// The end of a pause or a silence; nil if it outlasts the input.
    package var until: Int64?
    /// For a closed port: whether packets show that the daemon sent no leave message.
    package var isAbrupt = false
    package let text: String

    package init(_ kind: Kind, of host: Host, _ sighting: Sighting, _ text: String) {
        self.kind = kind
        self.host = host
        self.sighting = sighting
        self.text = text
        earliest = sighting.time
    }

    package var time: Int64 { sighting.time }

    package func after(_ lastSign: Int64?, until: Int64? = nil) -> NodeEvent {
        var event = self
        event.earliest = lastSign.map { min($0, time) }
        event.until = until
        return event
    }
}

/// A membership that was seen to begin.
package struct Ring {
    package var sighting: Sighting
    /// As findings give it.
    package var name: String
    package var id: RingID?
    package var members: [Host]
    package var joined: [Host]
    package var left: [Host]
    /// Those of `left` that had not said that they would leave.
    package var dropped: [Host] = []
    /// Whether all members have exchanged packets to form it. Kernel cman also drops a node on another's word.
    package var isAgreed = true
    /// Whether it may have ended before its votes were counted.
    package var isBrief = false
    /// Whether a member logged that it has no quorum in this ring.
    package var lacksQuorum = false

    /// The `name` in corosync 1 and kernel cman, which have no ring ids.
    package static let unnumbered = "?"

    package init(_ name: String, _ sighting: Sighting, members: [Host], joined: [Host], left: [Host]) {
        self.name = name
        self.sighting = sighting
        self.members = members
        self.joined = joined
        self.left = left
    }

    package var moment: Moment { sighting.moment }

    package var isLogged: Bool { sighting.line != nil }
}

/// What a log has of one run of corosync.
package struct LoggedRun {
    package var first: Int64
    package var lastOfDaemon: Sighting
    /// The last line of any program.
    package var lastOfHost: Int64
    /// Whether the daemon's last lines report no trouble that was still going on.
    package var endsCalmly = true
    /// Whether the log goes on with a boot or a start, so that no line of this run is missing.
    package var isComplete = false
    /// systemd reports every daemon that dies.
    package var hasSystemdLines = false

    package init(first: Int64, lastOfDaemon: Sighting) {
        self.first = first
        self.lastOfDaemon = lastOfDaemon
        lastOfHost = lastOfDaemon.time
    }
}

/// Something that was measured or logged, other than a contact or an event of a node.
package struct Fact {
    package enum Kind {
        // Identities and settings
        case sharedNodeID, sharedAddress, strangers, newcomersExpectFewerVotes
        case settingDiffers, timeoutDiffers, pingIntervalDiffers, idleRingTimesOut, packetsRejected
        // ICMP
        case prohibited, tooBig
        // Paths. These are about a `pair`, where the source shows one.
        case slow, lossy, largeLost, multicastLost, ringFaulty
        // Hosts
        case lateAnswers, heldToken, heldCommitToken, quorumServerSilent, hostAnswered, ringLacks
        // The ring as a whole
        case largeMessagesStuck, multicastStuck, messagesStuck, probesFailed, retransmissions, lateToken, reformed
        case stalled, quorumLost, quorumRegained
    }

    package let kind: Kind
    package var hosts: [Host]
    package let since: Sighting
    package var until: Int64
    package var text: String
    package var frames: [Int]
    /// The sender and the receiver of the packets.
    package var path: (from: Host, to: Host)?
    package var link: Int?
    /// The settings that it can be about.
    package var settings: [Setting] = []

    package init(_ kind: Kind, _ hosts: [Host], from: Sighting, until: Moment? = nil, _ text: String) {
        self.kind = kind
        self.hosts = hosts
        self.text = text
        since = from
        self.until = max(from.time, until?.time ?? 0)
        frames = [from.moment.frame, until?.frame ?? 0].filter { $0 > 0 }
    }

    package init(_ kind: Kind, _ hosts: [Host], from: Moment, until: Moment? = nil, _ text: String) {
        self.init(kind, hosts, from: Sighting(from), until: until, text)
    }

    package var from: Int64 { since.time }

    package var pair: Pair? { path.map { Pair($0.from, $0.to) } }

    package func with(_ change: (inout Fact) -> Void) -> Fact {
        var changed = self
        change(&changed)
        return changed
    }
}

/// A path that carried enough packets to show a fault that other paths had, and did not show it.
package struct SoundPath {
    package let lacks: Fact.Kind
    package let from: Host
    package let to: Host
    package let link: Int?

    package init(lacks: Fact.Kind, from: Host, to: Host, link: Int?) {
        self.lacks = lacks
        self.from = from
        self.to = to
        self.link = link
    }
}

/// What can differ between the configurations of two nodes.
package enum Setting: String, CaseIterable {
    case key, cipher, hash, crypto, transport, version, port, nodelist, timeouts
    case configVersion = "config_version"

    package var phrase: String {
        switch self {
        case .key: "authkey"
        case .cipher: "crypto_cipher"
        case .hash: "crypto_hash"
        case .crypto: "encryption setting"
        case .version: "corosync version"
        case .timeouts: "token timeout"
        case .transport, .port, .nodelist, .configVersion: rawValue
        }
    }
}
