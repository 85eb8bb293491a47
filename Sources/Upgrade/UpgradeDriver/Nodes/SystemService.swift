/// A systemd service outside the cluster stack.
public struct SystemService: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable {
        case running, stopped, failed, missing
    }

    package var name: String
    package var state: State
    package var isEnabled = false
    /// A socket, a timer or D-Bus starts it when it is needed.
    package var startsOnDemand = false
    /// The units whose stop also stops it.
    package var requirements: [String] = []

    package init(_ name: String, _ state: State) {
        self.name = name
        self.state = state
    }

    /// Why a service that ran before the update counts as lost. A new release may drop or replace services.
    func regression(isSameRelease: Bool) -> String? {
        switch state {
        case .running: nil
        case .failed: "has failed"
        case .stopped: !startsOnDemand && (isEnabled || isSameRelease) ? "is stopped" : nil
        case .missing: isSameRelease ? "is masked or no longer installed" : nil
        }
    }
}

/// The services that ran on a node in standby, and so without Pacemaker's doing.
struct ActiveUnits: Codable, Sendable, Equatable {
    /// Those that start at boot. Any other may be a job or a login session.
    var enabled: [String]
    /// Those that stop with the cluster stack, as corosync-notifyd does. Its start does not bring them back.
    var dependents: [String]

    init(among services: [SystemService]) {
        let running = services.filter { $0.state == .running && ServiceUnit(rawValue: $0.name) == nil }
        enabled = running.filter(\.isEnabled).map(\.name).sorted()
        dependents = []
        var stopping = ServiceUnit.stack.map(\.rawValue)
        while let unit = stopping.popLast() {
            let names = running.filter { $0.requirements.contains(unit) }.map(\.name)
            let added = Set(names).subtracting(dependents).sorted()
            dependents += added
            stopping += added
        }
    }

    var names: [String] { Set(enabled + dependents).sorted() }
}
