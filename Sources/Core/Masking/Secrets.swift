import Synchronization

/// Hides the credentials in text from tools and logs, because our messages and reports go into tickets.
package enum Secrets {
    private static let mask = "***"
    /// How the name of a variable, option or key ends if its value is secret. corosync's `token` is a timeout.
    private static let names = [
        "password", "passwd", "passphrase", "_pwd", ";pwd", "_pass", ",pass", "secret", "secret_key", "access_key",
        "api_key", "apikey", "_token", "?token", "&token", "signature", "&sig", "regcode", "community", "_kg",
        "sst_auth",
    ]
    /// By program, the options whose value is secret although their names do not say so.
    private static let options: [Substring: [String]] = [
        "sshpass": ["-p"], "hdbsql": ["-p"], "pcs": ["-p"], "useradd": ["-p"], "usermod": ["-p"], "mongo": ["-p"],
        "mongosh": ["-p"], "mongodump": ["-p"], "ipmitool": ["-P"], "sqlcmd": ["-P"], "redis-cli": ["-a", "--pass"],
        "curl": ["-u", "--user"], "smbclient": ["-U"], "mysqladmin": ["-p", "password"],
        "mariadb-admin": ["-p", "password"],
    ]
    /// The same for the programs whose names begin alike.
    private static let families: KeyValuePairs<String, [String]> = [
        "fence_": ["-p"], "mysql": ["-p"], "mariadb": ["-p"], "ldap": ["-w"], "snmp": ["-c", "-A", "-X"],
    ]
    /// Other fence agents have a flag -P.
    private static let snmpFenceOptions = ["-p", "-P", "-c"]
    /// Pacemaker's tools take a parameter's name in one option, and its value in one of these.
    private static let valueOptions = ["-v", "--parameter-value", "--update"]
    /// Oracle's tools take `USER/PASSWORD`.
    private static let oracleTools: Set<Substring> = ["sqlplus", "rman", "expdp", "impdp", "dgmgrl"]
    private static let quotes: [Character] = ["\"", "'"]

    /// A shorter value would hide exit statuses and ordinary words.
    private static let shortestValue = 3
    /// A value below this length counts only as a word of its own.
    private static let distinctLength = 8
    /// The longest comes first, because it may contain another.
    private static let known = Mutex<[String]>([])

    /// What `masked` hides in this process from now on, wherever it stands.
    package static func learn(_ values: [String]) {
        let usable = values.filter { $0.count >= shortestValue }
        known.withLock { $0 = Set($0 + usable).sorted { ($1.count, $1) < ($0.count, $0) } }
    }

    package static var knownValues: [String] { known.withLock { $0 } }

    /// The secrets in a parameter of a resource or a fence device: all of its value, or the parts behind markers.
    package static func values(inParameter name: String, _ value: String) -> [String] {
        // `cibsecret` leaves `lrm://` in the CIB, and cluster.conf has corosync's `token`.
        let isSetting =
            ["", "lrm://", "yes", "no", "true", "false"].contains(value) || name == "token" && Int(value) != nil
        if isSecret("_\(name)"), !isSetting { return [value] }
        var found: [Substring] = []
        _ = maskingMarked(value) { found.append($0) }
        // In a list of options, the secret may end before its word does.
        let variants = found.flatMap { [$0, $0.prefix { !",;&".contains($0) }] }
        return Set(variants.map { String($0.filter { !quotes.contains($0) }) }).filter { !$0.isEmpty }.sorted()
    }

    package static func masked(_ text: String) -> String {
        let marked = mayHaveMarker(text)
        // A known value may have spaces, of which a marker would hide only the first word.
        let values = knownValues
        var result = values.filter { $0.count >= distinctLength || $0.contains(" ") }.reduce(text, hiding)
        if marked { result = maskingMarked(result) { _ in } }
        // A short one may be spelled like a marker.
        return values.filter { $0.count < distinctLength }.reduce(result, hiding)
    }

    /// By their first byte. Each rule of `maskingMarked` needs one of these, and a new rule must add its own.
    private static let clues: [[[UInt8]]] = {
        let programs = options.keys.map(String.init) + families.map(\.key) + oracleTools.map(String.init)
        let words = names + programs + ["pass", "auth", "identified", "--stdin", "://", "%"]
        let groups = Dictionary(grouping: words.map { $0.utf8.map(folded) }) { $0[0] }
        return (UInt8.min...UInt8.max).map { groups[$0] ?? [] }
    }()

    /// As `isSecret` compares names.
    private static func folded(_ byte: UInt8) -> UInt8 {
        let isCapital = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
        return isCapital ? byte | 0x20 : byte == UInt8(ascii: "-") ? UInt8(ascii: "_") : byte
    }

    /// Spares most lines of a log the work on characters.
    static func mayHaveMarker(_ text: String) -> Bool {
        let bytes = text.utf8.map(folded)
        guard bytes.contains(where: { $0 <= UInt8(ascii: " ") || $0 == UInt8(ascii: "=") || $0 == UInt8(ascii: ":") })
        else { return false }
        let clues = clues
        return bytes.indices.contains { index in
            // The lower case of another character can be an ASCII letter.
            bytes[index] >= 0x80 || clues[Int(bytes[index])].contains { bytes[index...].starts(with: $0) }
        }
    }

    private static func hiding(in text: String, _ value: String) -> String {
        // The marker must survive a password such as "password", or the secret behind it would show.
        let text = isSecret(value) && text.contains(value) ? maskingMarked(text) { _ in } : text
        var result = ""
        var rest = text[...]
        while let range = rest.firstRange(of: value) {
            let neighbours = [text[..<range.lowerBound].last, text[range.upperBound...].first]
            let isPartOfWord = neighbours.contains { $0?.isLetter == true || $0?.isNumber == true }
            result += rest[..<range.lowerBound]
            result += isPartOfWord && value.count < distinctLength ? value : mask
            rest = rest[range.upperBound...]
        }
        return result + rest
    }

    /// Hides what follows a marker, and passes each such part to `found`.
    static func maskingMarked(_ text: String, found: (Substring) -> Void) -> String {
        let words = text.split(whereSeparator: \.isWhitespace)
        var line = Line(words)
        var result = ""
        var rest = text[...]
        while let start = rest.firstIndex(where: { !$0.isWhitespace }) {
            result += rest[..<start]
            let word = rest[start...].prefix { !$0.isWhitespace }
            let end = line.endOfName(in: word)
            let head = word[..<(end ?? word.endIndex)]
            if let user = user(in: head, isLast: head.endIndex == text.endIndex) {
                found(head[user].split(separator: ":", maxSplits: 1).last ?? "")
                result += "\(head[..<user.lowerBound])\(mask)\(head[user.upperBound...])"
            } else {
                result += head
            }
            rest = rest[head.endIndex...]
            guard end != nil else { continue }
            let separator = rest.prefix { $0 == " " || $0 == "=" }
            let value = rest[separator.endIndex...]
            result += separator + (value.isEmpty ? "" : mask)
            rest = droppingValue(value, after: head)
            found(value[..<rest.startIndex])
        }
        return result + rest
    }

    /// What the other words of a text say about the next one.
    private struct Line {
        /// Whether a word names a secret whose value may stand apart, as in the CIB's `<nvpair>`.
        private let namesSecret: Bool
        private let setsPasswordFromInput: Bool
        private let isOfCIBSecret: Bool
        private var secretOptions: [String] = []
        private var isOfOracle = false
        private var previous: Substring?
        /// In ipmitool's `set password ID SECRET`.
        private var awaitsUserID = false

        init(_ words: [Substring]) {
            namesSecret = words.contains { word in
                word.lastIndex(where: \.isLetter).map { isSecret(word[...$0]) } == true
            }
            setsPasswordFromInput = words.contains { $0 == "--stdin" || $0.contains("chpasswd") }
            isOfCIBSecret = words.contains { $0.hasSuffix("cibsecret") }
        }

        /// Where a secret follows.
        mutating func endOfName(in word: Substring) -> String.Index? {
            defer { previous = word }
            let program = word.split { "/`'\"(=".contains($0) }.last ?? ""
            if ["&&", "||", "|", ";"].contains(word) {
                secretOptions = []
            } else if let own = secretOptionsOf(program) {
                // In `-pmysql`, the program is the value.
                if !word.hasPrefix("-") { secretOptions = own }
            } else if program.hasPrefix("crm_"), namesSecret {
                secretOptions = valueOptions
            }
            // The audit log has each argument as aNUMBER="TEXT".
            let argument =
                word.hasPrefix("a") ? word.firstRange(of: "=\"").map { word[$0.upperBound...] } ?? word : word
            if let option = secretOptions.first(where: argument.hasPrefix) {
                return argument.prefix(option.count).endIndex
            }
            if awaitsUserID {
                awaitsUserID = false
                return word.endIndex
            }
            let next = word.base[word.endIndex...].dropFirst().prefix { !$0.isWhitespace }
            if word == "password", previous == "set", secretOptions == options["ipmitool"], Int(next) != nil {
                awaitsUserID = true
                return nil
            }
            if oracleTools.contains(program) {
                isOfOracle = true
            } else if isOfOracle, word.dropFirst().contains("/"), let slash = word.firstIndex(of: "/"),
                word[..<slash].last?.isLetter == true || word[..<slash].last?.isNumber == true
            {
                return word.index(after: slash)
            }
            for index in word.indices where word[index] == "=" || word[index] == ":" {
                let name = word[..<index]
                let isQuoted = name.last.map(quotes.contains) == true
                let isKey = word[index] == "=" || isQuoted || previous == nil && !name.contains("/")
                let isValue = namesSecret && (name == "value" || name == "@value")
                let isVariable = name.hasSuffix("PASS") && !name.hasSuffix("BYPASS")
                if isKey, isValue || isVariable || isSecret(name.dropLast(isQuoted ? 1 : 0)) {
                    return word.index(after: index)
                }
                // CIFS takes `user=NAME%PASSWORD`.
                if name.hasSuffix("user") || name.hasSuffix("username"),
                    let mark = word[index...].prefix(while: { $0 != "," }).firstIndex(of: "%")
                {
                    return word.index(after: mark)
                }
            }
            return isFollowedBySecret(word, program: program) ? word.endIndex : nil
        }

        private func isFollowedBySecret(_ word: Substring, program: Substring) -> Bool {
            let following = word.base[word.endIndex...]
            switch word.lowercased() {
            case let name where name.hasSuffix("authorization:"): return true
            case "requirepass", "masterauth": return true
            case "by": return previous?.lowercased() == "identified"
            case "password" where following.hasPrefix(" '"): return true
            case "password:":
                // A sentence may end with the password, or with MySQL's "using password: YES".
                return previous != "(using" && following.split(whereSeparator: \.isWhitespace).count == 1
            default:
                // `crm resource param ID set NAME VALUE`, and `cibsecret set ID NAME VALUE`.
                let isSet = previous == "set" || isOfCIBSecret && program != "cibsecret"
                return (word.hasPrefix("--") || following.hasPrefix(" = ") || isSet) && isSecret(word)
                    || setsPasswordFromInput && program == "echo"
            }
        }
    }

    private static func secretOptionsOf(_ program: Substring) -> [String]? {
        // cron logs the user in parentheses.
        guard !program.hasSuffix(")") else { return nil }
        if program.hasPrefix("fence_"), program.hasSuffix("_snmp") || program == "fence_ifmib" {
            return snmpFenceOptions
        }
        return options[program] ?? families.first { program.hasPrefix($0.key) }?.value
    }

    private static func isSecret(_ name: some StringProtocol) -> Bool {
        let longestName = 10
        let ending = String(name.suffix(longestName).lowercased().map { $0 == "-" ? "_" : $0 })
        return names.contains(where: ending.hasSuffix)
    }

    private static func droppingValue(_ text: Substring, after head: Substring) -> Substring {
        if head.lowercased().hasSuffix("authorization:") { return droppingWord(droppingWord(text).dropFirst()) }
        // A diff of the CIB quotes no value.
        if head == "@value=" { return text[(text.firstRange(of: ", @")?.lowerBound ?? text.endIndex)...] }
        // The whole assignment may be quoted.
        return droppingWord(text, within: quotes.first { quote in !head.count { $0 == quote }.isMultiple(of: 2) })
    }

    /// Drops a word of the shell, or its rest if that begins within quotes.
    private static func droppingWord(_ text: Substring, within open: Character? = nil) -> Substring {
        var quote = open
        var isEscaped = false
        return text.drop { character in
            defer { isEscaped = !isEscaped && character == "\\" }
            guard !isEscaped else { return true }
            if character == quote {
                quote = nil
            } else if quote == nil, quotes.contains(character) {
                quote = character
            }
            return quote != nil || !character.isWhitespace
        }
    }

    /// The `user:password` of a URL. The last word of a line may have been cut off before its `@`.
    private static func user(in word: Substring, isLast: Bool) -> Range<String.Index>? {
        guard let start = word.firstRange(of: "://")?.upperBound else { return nil }
        let rest = word[start...]
        if let end = rest.lastIndex(of: "@") { return start..<end }
        guard isLast, !rest.contains("/"), rest.first != "[", let colon = rest.firstIndex(of: ":") else { return nil }
        return rest[colon...].contains(where: \.isLetter) ? start..<rest.endIndex : nil
    }
}
