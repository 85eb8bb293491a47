import Reporting
import TotemWire
import WireFormat

/// What the daemons refuse to start with. Without these rules, an administrator would find out only when corosync fails
/// on a node that has already left the cluster. `corosync -t` is the reference, and `CorosyncAgreementTests` compares
/// the two.
///
/// The rules read the lines as corosync does, because the other parts of the reader have Ringbridge's own limits. This
/// file has those for the totem section as a whole.
extension CorosyncConfReader {
    /// Who does not start with a setting.
    enum Reach {
        case daemon
        /// Also a ring member that Ringbridge runs.
        case everyMember
    }

    /// `MINIMUM_TIMEOUT` and `MINIMUM_TIMEOUT_HOLD`, in milliseconds (totemconfig.c:77@cs3).
    private static let leastTimeout: Int64 = 30
    private static let leastHold: Int64 = 14
    /// `TOTEM_PRIVATE_KEY_LEN_MIN`.
    private static let leastKeySize = 128

    mutating func checkAsDaemon() {
        if let entry = totem.value("version") {
            if Int64(entry.value) != 2 {
                refuse(entry.place, "\(entry.line)\(entry.hint())", "write version: 2", for: .everyMember)
            }
        } else if generation >= .corosync2 {
            refuse(totem.place, "a totem section that has no version", "add version: 2", for: .everyMember)
        }
        if generation >= .corosync2, conf.transport == .udp, conf.clusterName == nil,
            !totem.sections.contains(where: { $0.value("mcastaddr") != nil || $0.value("broadcast")?.value == "yes" })
        {
            refuse(
                totem.place,
                "multicast and neither mcastaddr nor cluster_name",
                "add one of them",
                for: .everyMember
            )
        }
        guard generation >= .corosync2 else { return }
        checkLines()
        checkTimers()
        guard generation == .corosync3 else { return checkAsCorosync2() }
        require(totem.value("transport"), oneOf: ["knet", "udpu", "udp"])
        require(totem.value("link_mode"), oneOf: ["passive", "active", "rr"])
        checkEncryption()
        checkLinks()
    }

    /// A number of the totem section, unless it is 0, which selects the default.
    func given(_ key: String) -> Int64? {
        totem.value(key).flatMap { UInt32($0.value) }.flatMap { $0 == 0 ? nil : Int64($0) }
    }

    /// totemconfig.c:542@cs3, totem_get_crypto.
    private mutating func checkEncryption() {
        let secauth = totem.value("secauth").flatMap { $0.value == "on" ? $0 : nil }
        func source(of key: String) -> Entry? {
            guard let entry = totem.value(key) else { return secauth }
            return entry.value == "none" ? nil : entry
        }
        let cipher = source(of: "crypto_cipher")
        let hash = source(of: "crypto_hash")
        guard isOverKnet else {
            for entry in (cipher == hash ? [cipher] : [cipher, hash]).compactMap(\.self) {
                let remedy = "remove \(entry.key), or use transport: knet"
                refuse(entry.place, "\(entry.line) unless the transport is knet", remedy, for: .everyMember)
            }
            return
        }
        if let cipher, hash == nil { refuse(cipher.place, "\(cipher.line) and no hash", "set crypto_hash: sha256") }
        if hash != nil, totem.value("keyfile") == nil, let key = totem.value("key"),
            key.value.utf8.count + 1 < Self.leastKeySize
        {
            refuse(key.place, "a key of fewer than \(Self.leastKeySize) bytes", "use a file from `corosync-keygen`")
        }
    }

    /// totemconfig.c:311@cs3, totem_volatile_config_read, and totemconfig.c:380@cs3, totem_volatile_config_validate.
    private mutating func checkTimers() {
        let totem = totem
        func number(_ key: String) -> Int64? { totem.value(key).flatMap { UInt32($0.value) }.map { Int64($0) } }
        let isCorosync2 = generation == .corosync2
        let members = Int64(conf.nodeSections.count { $0.value("ring0_addr") != nil })
        let base = given("token") ?? (isCorosync2 ? 1000 : 3000)
        let token = base + max(0, members - 2) * (number("token_coefficient") ?? 650)
        let attempts = Double(given("token_retransmits_before_loss_const") ?? 4) + 0.2
        let retransmit = given("token_retransmit") ?? Int64(Double(token) / attempts)
        let join = given("join") ?? 50
        let consensus = given("consensus") ?? Int64(Float(1.2 * Double(token)))
        // totemconfig.c:304@ne has no lower limit of its own for the hold, and so a short retransmit time breaks it.
        let derivedHold = isCorosync2 && retransmit >= Self.leastTimeout ? Int64(Double(retransmit) * 0.8 - 10) : nil
        let leastHold = isCorosync2 ? Self.leastTimeout : Self.leastHold
        let plain =
            ["join", "merge", "downcheck", "max_network_delay"]
            + (isCorosync2 ? ["rrp_problem_count_timeout", "rrp_token_expired_timeout"] : [])
        let timers: [(key: String, value: Int64?, least: Int64)] =
            [
                ("token", token, Self.leastTimeout), ("token_retransmit", retransmit, Self.leastTimeout),
                ("hold", given("hold") ?? derivedHold, leastHold),
                ("consensus", consensus, max(join, Self.leastTimeout)),
            ] + plain.map { ($0, given($0), Self.leastTimeout) }
        for (key, value, least) in timers {
            guard let value, value < least else { continue }
            let isDerived = given(key) == nil
            refuse(
                (totem.value(isDerived ? "token" : key) ?? totem.value("join"))?.place ?? totem.place,
                "a \(key) timeout of \(value) ms\(isDerived ? ", which follows from token" : "")",
                "\(isDerived ? "raise token, or " : "")set \(key) to at least \(least)"
            )
        }
        if !isCorosync2, let entry = totem.value("token_warning"), number("token_warning") ?? 0 > 100 {
            refuse(entry.place, entry.line, "write a percentage from 0 to 100")
        }
    }

    mutating func require(_ entry: Entry?, oneOf values: [String], for reach: Reach = .daemon) {
        guard let entry, !values.contains(entry.value) else { return }
        let remedy = "use \(Phrase.list(values, conjunction: "or"))"
        refuse(entry.place, "\(entry.line)\(entry.hint(values))", remedy, for: reach)
    }

    /// Records that the daemon does not start with `setting`.
    mutating func refuse(_ place: ConfigurationPlace, _ setting: String, _ remedy: String, for reach: Reach = .daemon) {
        let error = ConfigurationError(place, "corosync does not start with \(setting)", remedy: remedy)
        conf.refusals.append(error)
        if reach == .everyMember { conf.conflicts.append(error) }
    }
}
