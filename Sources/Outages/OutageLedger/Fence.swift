import ClusterLogs

/// One attempt to fence a node, from the decision to the node's return.
package struct Fence {
    /// An attempt to fence a node.
    package struct Attempt {
        /// Names of nodes, as Pacemaker has them.
        package var target: [UInt8]
        package var executor: [UInt8]
        package var origin: [UInt8]
        /// Which program on `origin` asked for it.
        package var client: [UInt8]
        /// `reboot`, `off` or `on`.
        package var action: [UInt8]
        package var hasSucceeded: Bool
        /// When the attempt ended.
        package var moment: Moment

        package init(
            target: [UInt8],
            executor: [UInt8],
            origin: [UInt8],
            client: [UInt8],
            action: [UInt8],
            hasSucceeded: Bool,
            moment: Moment
        ) {
            (self.target, self.executor, self.origin, self.client) = (target, executor, origin, client)
            (self.action, self.hasSucceeded, self.moment) = (action, hasSucceeded, moment)
        }
    }

    /// A notification, sent by cman for fenced, that a node has been fenced.
    package struct Report {
        package var target: UInt32
        package var by: UInt32
        /// The device, as cluster.conf calls it.
        package var device: [UInt8]
        package var moment: Moment

        package init(target: UInt32, by: UInt32, device: [UInt8], moment: Moment) {
            (self.target, self.by, self.device, self.moment) = (target, by, device, moment)
        }
    }

    /// How an attempt ended.
    package struct Result {
        package var sighting: Sighting
        /// The attempt as the packets show it.
        package var attempt: Attempt?
        package var report: Report?
        /// The result text from the log.
        package var text: String?

        package init(sighting: Sighting, attempt: Attempt? = nil, report: Report? = nil, text: String? = nil) {
            (self.sighting, self.attempt, self.report, self.text) = (sighting, attempt, report, text)
        }
    }

    package let target: Host
    package let begin: Int64
    /// Whether the node was still a member of the ring when the attempt began.
    package var wasMember: Bool
    package var decision: (event: LogEvent, reason: PacemakerEvent.FenceReason)?
    package var request: Sighting?
    /// The program that asked, unless it was Pacemaker's controller.
    package var client: (name: String, sighting: Sighting)?
    package var failure: Result?
    package var failures = 0
    package var agentError: LogEvent?
    package var success: Result?
    /// The node's own last message, which announces a watchdog reset.
    package var watchdog: LogEvent?
    /// The node that this one tried to fence at the same time, if both lost their power.
    package var rival: Host?
    /// When the host lost its power, as nearly as that is known; nil if it did not.
    package var reset: Int64?
    package var boot: Sighting?
    package var rejoin: Int64?
    /// The time of the latest report about it.
    package var last: Int64

    /// Whether Pacemaker's controller asked for it.
    package var isByController: Bool { request != nil && client == nil }

    /// Whether nothing shows how it ended.
    package var isPending: Bool { success == nil && failure == nil && reset == nil && boot == nil }

    package init(of target: Host, at time: Int64, wasMember: Bool) {
        self.target = target
        begin = time
        self.wasMember = wasMember
        last = time
    }
}
