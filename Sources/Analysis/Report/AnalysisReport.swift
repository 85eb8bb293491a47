import Dissection
import Reporting
import TotemWire
import WireFormat

/// What an analysis found, in numbers and sentences, for people and for programs. Times in it are seconds since the first frame.
public struct AnalysisReport: Encodable, Sendable {
    /// One finding.
    public struct Entry: Encodable, Sendable {
        /// `critical`, `warning` or `notice`.
        public var severity: String
        /// What kind of thing it is: `node-lost`, ...
        public var kind: String
        /// When it began.
        public var at: Double
        /// The same as date and time in UTC, for comparison with logs.
        public var time: String
        /// What happened.
        public var summary: String
        /// What else shows it.
        public var details: [String]
        /// Frames to look at.
        public var frames: [Int]
        /// What to do.
        public var advice: String
    }

    /// Members from a moment on.
    public struct Membership: Encodable, Sendable {
        public var at: Double
        public var frame: Int
        /// The ring; of legacy cman the generation.
        public var ring: String
        public var members: [UInt32]
        public var joined: [UInt32]
        public var left: [UInt32]
    }

    /// What one node did. Durations are in seconds.
    public struct Node: Encodable, Sendable {
        public var node: UInt32
        public var addresses: [String]
        public var packets: Int
        public var bytes: Int
        /// How often it passed the token on, how long it kept it on average and at most, and the frames between which that was.
        public var tokens: Int
        public var tokenHeldMean: Double?
        public var tokenHeldLongest: Double?
        public var tokenHeldFrames: [Int]?
        /// How often it sent its last token again.
        public var tokensRepeated: Int
        /// Messages that it sent on the ring, their bytes, how many were sent again, and how many of others it asked for.
        public var messages: Int
        public var messageBytes: Int
        public var retransmitted: Int
        public var requested: Int
        /// What it last said of quorum.
        public var isQuorate: Bool?
    }

    /// A link of knet, one way. Durations are in seconds.
    public struct Link: Encodable, Sendable {
        public var link: UInt8
        public var from: UInt32
        public var to: String
        public var pings: Int
        public var pongs: Int
        public var roundTripMean: Double?
        public var roundTripLongest: Double?
        public var longestFrame: Int?
    }

    /// What a program's group got from one node.
    public struct Group: Encodable, Sendable {
        public var group: String
        public var node: UInt32
        public var messages: Int
        public var bytes: Int
        public var joins: Int
        public var leaves: Int
    }

    /// What got lost between two recorded places. Durations are in seconds.
    public struct Passage: Encodable, Sendable {
        public var from: String
        public var to: String
        public var source: String
        public var destination: String
        public var sent: Int
        public var lost: Int
        public var delayShortest: Double?
        public var delayLongest: Double?
        public var longestFrame: Int?
    }

    /// The version of this form: keys may be added to it, and none goes or changes.
    public let version = 1
    public var files: [String]
    public var packets: Int
    /// When the first frame was recorded, as date and time in UTC.
    public var start: String
    public var duration: Double
    /// The generations that were recognised, the most frequent first.
    public var dialects: [String]
    /// The worst first.
    public var findings: [Entry]
    public var members: [Membership]
    public var nodes: [Node]
    /// How long the token took to come round, on average and at most.
    public var rotationMean: Double?
    public var rotationLongest: Double?
    public var links: [Link]
    public var groups: [Group]
    public var places: [Passage]
}

extension CaptureAnalysis {
    /// The findings, the worst first.
    public func findings() -> [Incident] {
        let wording = wording
        let all =
            MembershipFindings(analysis: self, wording: wording).findings() + TokenFindings(analysis: self, wording: wording).findings()
            + FencingFindings(analysis: self, wording: wording).findings() + LinkFindings(analysis: self, wording: wording).findings()
            + LegacyFindings(analysis: self, wording: wording).findings()
            + RecordingFindings(analysis: self).findings()
        return all.sorted {
            ($0.finding.severity, $1.weight, $0.time, $0.finding.summary) < ($1.finding.severity, $0.weight, $1.time, $1.finding.summary)
        }
    }

    var wording: Wording { Wording(isOf2005: recording.dialects.max { $0.value < $1.value }?.key == .totem2005) }

    /// Everything that was found.
    public func report() -> AnalysisReport {
        let start = recording.first?.time ?? 0
        func seconds(_ time: Int64) -> Double { Double(time - start) / 1e9 }
        func duration(_ nanoseconds: Int64) -> Double { Double(nanoseconds) / 1e9 }
        return AnalysisReport(
            files: inputs,
            packets: recording.packets,
            start: CalendarTime(nanoseconds: start).text,
            duration: seconds(recording.last?.time ?? start),
            dialects: recording.dialects.sorted { ($0.value, $1.key.rawValue) > ($1.value, $0.key.rawValue) }.map(\.key.name.description),
            findings: findings().map { incident in
                AnalysisReport.Entry(
                    severity: incident.finding.severity.rawValue,
                    kind: incident.finding.subject,
                    at: seconds(incident.time),
                    time: CalendarTime(nanoseconds: incident.time).text,
                    summary: incident.finding.summary,
                    details: incident.finding.details,
                    frames: incident.frames,
                    advice: incident.finding.remedy ?? ""
                )
            },
            members: memberships.map { entry in
                AnalysisReport.Membership(
                    at: seconds(entry.moment.time),
                    frame: entry.moment.frame,
                    ring: entry.ring,
                    members: entry.members,
                    joined: entry.joined,
                    left: entry.left
                )
            },
            nodes: nodes.activities.sorted { $0.key < $1.key }.map { node($0.key, $0.value) },
            rotationMean: tokens.rotation.count > 0 ? duration(tokens.rotation.total / Int64(tokens.rotation.count)) : nil,
            rotationLongest: tokens.rotation.count > 0 ? duration(tokens.rotation.longest) : nil,
            links: sortedLinks.map { link, counts in
                AnalysisReport.Link(
                    link: link.number,
                    from: link.from,
                    to: counts.answerer.map(\.description) ?? link.to.description,
                    pings: counts.pings,
                    pongs: counts.pongs,
                    roundTripMean: counts.pongs > 0 ? duration(counts.total / Int64(counts.pongs)) : nil,
                    roundTripLongest: counts.pongs > 0 ? duration(counts.longest) : nil,
                    longestFrame: counts.pongs > 0 ? counts.longestFrame : nil
                )
            },
            groups: messages.groups.sorted { ($0.value.bytes, $1.key.sender) > ($1.value.bytes, $0.key.sender) }.map { group, counts in
                AnalysisReport.Group(
                    group: Wording.text(group.name),
                    node: group.sender,
                    messages: counts.messages,
                    bytes: counts.bytes,
                    joins: counts.joins,
                    leaves: counts.leaves
                )
            },
            places: places.losses().map { loss in
                AnalysisReport.Passage(
                    from: inputs[loss.from],
                    to: inputs[loss.to],
                    source: loss.source.description,
                    destination: loss.destination.description,
                    sent: loss.sent,
                    lost: loss.lost,
                    delayShortest: loss.passage.shortest != .max ? duration(loss.passage.shortest) : nil,
                    delayLongest: loss.passage.shortest != .max ? duration(loss.passage.longest) : nil,
                    longestFrame: loss.passage.shortest != .max ? loss.passage.longestFrame : nil
                )
            }
        )
    }

    private func node(_ node: UInt32, _ activity: NodeDirectory.Activity) -> AnalysisReport.Node {
        let (holding, sender) = (tokens.holdings[node], messages.senders[node])
        let hasHeld = (holding?.count ?? 0) > 0
        return AnalysisReport.Node(
            node: node,
            addresses: (nodes.addresses[node] ?? []).map(\.description),
            packets: activity.packets,
            bytes: activity.bytes,
            tokens: holding?.passes ?? 0,
            tokenHeldMean: hasHeld ? holding.map { Double($0.total) / Double($0.count) / 1e9 } : nil,
            tokenHeldLongest: hasHeld ? holding.map { Double($0.longest) / 1e9 } : nil,
            tokenHeldFrames: hasHeld ? holding.map { [$0.longestFrames.from, $0.longestFrames.to] } : nil,
            tokensRepeated: holding?.repetitions ?? 0,
            messages: sender?.messages ?? 0,
            messageBytes: sender?.bytes ?? 0,
            retransmitted: sender?.retransmissions ?? 0,
            requested: holding?.requests ?? 0,
            isQuorate: quorum.states[node]?.isQuorate
        )
    }

    /// Members from a moment on, whatever the protocol.
    struct MembershipEntry {
        var moment: Moment
        var ring: String
        var members: [UInt32]
        var joined: [UInt32]
        var left: [UInt32]
        /// Those of the members who see it so, where not all do.
        var holders: [UInt32]?
        /// Since when those who left were missing, and how; nothing of those who were there all the time.
        var absences: [UInt32: (since: Int64, how: MemberLanes.Absence)] = [:]
    }

    var memberships: [MembershipEntry] {
        var result: [MembershipEntry] = []
        if let first = membership.first {
            result.append(
                MembershipEntry(moment: first.begin, ring: "\(first.id)", members: membership.firstMembers, joined: [], left: [])
            )
        }
        for change in membership.changes {
            result.append(
                MembershipEntry(
                    moment: change.moment,
                    ring: "\(change.ring)",
                    members: change.members,
                    joined: change.joined,
                    left: change.departures.map(\.node),
                    absences: Dictionary(change.departures.map { ($0.node, absence($0, change)) }) { first, _ in first }
                )
            )
        }
        for view in legacy.views {
            let (members, before) = (Set(view.members), Set(view.previous))
            result.append(
                MembershipEntry(
                    moment: view.moment,
                    ring: "\(view.generation)",
                    members: view.members,
                    joined: members.subtracting(before).sorted(),
                    left: before.subtracting(members).sorted(),
                    holders: view.holders.sorted(),
                    absences: absences(of: before.subtracting(members), before: view.moment)
                )
            )
        }
        return result.sorted { ($0.moment.frame, $0.ring) < ($1.moment.frame, $1.ring) }
    }

    private func absence(
        _ departure: MembershipWatch.Departure,
        _ change: MembershipWatch.Change
    ) -> (since: Int64, how: MemberLanes.Absence) {
        if let leave = departure.leave { return (leave.time, .left) }
        if departure.wasHeardMeanwhile { return (change.accusations[departure.node]?.moment.time ?? change.moment.time, .cutOff) }
        return (departure.lastPacket?.time ?? change.moment.time, .silent)
    }

    /// Those of `nodes` that were gone. Who was only called dead goes on saying HELLO every five seconds.
    private func absences(of nodes: Set<UInt32>, before moment: Moment) -> [UInt32: (since: Int64, how: MemberLanes.Absence)] {
        var result: [UInt32: (since: Int64, how: MemberLanes.Absence)] = [:]
        for departure in legacy.departures where nodes.contains(departure.node) && departure.moment.time <= moment.time {
            let isOwn = departure.by == departure.node
            if !isOwn, let sign = departure.comeback, sign.time - departure.moment.time < 6 * Span.second {
                result[departure.node] = nil
                continue
            }
            result[departure.node] = ((isOwn ? nil : departure.lastPacket?.time) ?? departure.moment.time, isOwn ? .left : .silent)
        }
        return result
    }

    var sortedLinks: [(key: LinkWatch.Link, value: LinkWatch.Counts)] {
        links.links.sorted { ($0.key.number, $0.key.from, $0.key.to) < ($1.key.number, $1.key.from, $1.key.to) }
    }
}
