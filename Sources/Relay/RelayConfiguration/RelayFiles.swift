import Configuration
import Reporting
import TotemSecurity
import TotemWire

/// The two corosync.conf files of an upgrade, each read once, and every reason why the relay would not start with them.
/// The relay refuses to start on these objections, and `ringbridge check` lists them.
package struct RelayFiles: Sendable {
    /// The subject of an objection. The raw values are subjects of `ringbridge check`.
    package enum Subject: String, Sendable, CaseIterable {
        case oldRing = "old ring"
        case newRing = "new ring"
        case relay, netmtu, nodes, keys, ports, token
        case configVersion = "config_version"
    }

    /// The file of the old nodes. They may also run corosync 3, whose defaults differ
    /// (docs/upgrade/manual-upgrade.md#convert-the-configuration).
    package private(set) var old: CorosyncConf
    /// The file of the upgraded nodes.
    package private(set) var new: CorosyncConf
    package private(set) var objections: [Subject: [ConfigurationError]] = [:]
    private var oldSecurity = RingSecurity(scheme: .corosync2Plain, key: .empty)
    private var newSecurity: RingSecurity?
    private var keyWarnings: [ConfigurationWarning] = []

    /// Whether all values of both files are known. Otherwise the files are not compared, and no key is read.
    package var areComparable: Bool { old.unread.isEmpty && new.unread.isEmpty }

    /// Addresses and keys that `inputs` lacks are looked up, and added to it; with `isRehearsal` they are not. Throws
    /// only for broken syntax.
    package init(_ inputs: inout RelayInputs, isRehearsal: Bool) throws(ConfigurationError) {
        let old = try CorosyncConf(tolerating: inputs.old.text, file: inputs.old.path, generation: .corosync2)
        let new = try CorosyncConf(tolerating: inputs.new.text, file: inputs.new.path, generation: .corosync3)
        self.init(judging: old, new)
        if isRehearsal { useStandIns() } else if areComparable { complete(&inputs) }
        compare()
    }

    /// Without keys and without the resolver.
    package init(old: CorosyncConf, new: CorosyncConf) {
        self.init(judging: old, new)
        useStandIns()
        compare()
    }

    private init(judging old: CorosyncConf, _ new: CorosyncConf) {
        self.old = old
        self.new = new
        objections[.oldRing] = old.faults + RelayRules.ring(old)
        objections[.newRing] = new.faults + RelayRules.ring(new)
        objections[.relay] = RelayRules.compression(new)
        objections[.netmtu] = RelayRules.packetSize(old, new)
    }

    private mutating func useStandIns() {
        let names = AddressStandIns.table(old, new)
        old.standIns = names
        new.standIns = names
    }

    /// Resolves the host names and reads the keys.
    private mutating func complete(_ inputs: inout RelayInputs) {
        do throws(ConfigurationError) {
            if old.addressesWithComments.isEmpty, new.addressesWithComments.isEmpty {
                try inputs.old.complete(&old)
                try inputs.new.complete(&new)
            }
        } catch {
            objections[.relay, default: []].append(error)
        }
        do throws(ConfigurationError) {
            if let security = try old.security.security(
                of: .corosync2,
                over: .udpu,
                place: old.place,
                warnings: &keyWarnings
            ) {
                oldSecurity = security
            }
            if oldSecurity.key.isFromFile, old.keyPath == new.keyPath, new.security.knownKey == nil {
                new.security.knownKey = oldSecurity.key
            }
            newSecurity = try new.security.security(
                of: .corosync3,
                over: new.transport,
                place: new.place,
                warnings: &keyWarnings
            )
            inputs.old.remember(oldSecurity, of: old)
            inputs.new.remember(newSecurity, of: new)
        } catch {
            objections[.keys] = [error]
        }
    }

    private mutating func compare() {
        guard areComparable else { return }
        objections[.nodes] = RelayRules.nodes(old, new)
        objections[.ports] = RelayRules.ports(old, new)
        objections[.token] = RelayRules.token(old, new)
        objections[.configVersion] = RelayRules.configVersion(old, new)
    }

    /// The relay's settings. A different token timeout or `config_version` does not throw, but is stored in
    /// `difference`.
    package func settings() throws(ConfigurationError) -> RelaySettings {
        let differences: [Subject] = [.token, .configVersion]
        let errors = Subject.allCases.filter { !differences.contains($0) }.flatMap { objections[$0] ?? [] }
        if let error = ConfigurationError(errors) { throw error }
        let warnings = old.warnings + new.warnings + keyWarnings
        var settings = RelaySettings(
            old: old,
            new: new,
            oldSecurity: oldSecurity,
            newSecurity: newSecurity,
            warnings: warnings
        )
        settings.difference = differences.flatMap { objections[$0] ?? [] }.first
        return settings
    }
}
