import TotemWire
import WireFormat

/// Writes learned layouts, messages and fields as Lua, with the constructors of the plugin's runtime.
struct LuaLayouts {
    private let messages: PluginMessages
    private let names: [String]
    private(set) var text = ""
    /// The label tables by content, so that each is written once.
    private var labels: [[FieldStyle.Label]: String] = [:]

    init(_ messages: PluginMessages) {
        self.messages = messages
        var seen: [String: Int] = [:]
        names = messages.learner.layouts.map { layout in
            let words = layout.name.map { $0.isLetter || $0.isNumber ? $0 : "_" }
            let name = String(words).split(separator: "_").joined(separator: "_")
            seen[name, default: 0] += 1
            return seen[name] == 1 ? name : "\(name)_\(seen[name] ?? 0)"
        }
        writeLabels()
        for (number, layout) in messages.learner.layouts.enumerated() {
            text += "\nlayouts.\(names[number]) = {\n"
            write(layout.steps, indent: 1)
            text += "}\n"
        }
        writeFields()
        writeMessages()
    }

    // MARK: Labels

    private mutating func writeLabels() {
        text += "-- What numbers mean.\n"
        for layout in messages.learner.layouts { collect(layout.steps) }
    }

    private mutating func collect(_ steps: [LayoutStep]) {
        for step in steps {
            switch step {
            case .number(let name, _, _, .labels(let found)), .number(let name, _, _, .flags(let found)):
                guard labels[found] == nil else { continue }
                let word = String(name.map { $0.isLetter || $0.isNumber ? $0 : "_" })
                var key = word
                var count = 1
                while labels.values.contains(key) {
                    count += 1
                    key = "\(word)_\(count)"
                }
                labels[found] = key
                let list = found.map { "[\($0.value)] = \(Self.quoted($0.text))" }.joined(separator: ", ")
                text += "labels.\(key) = { \(list) }\n"
            case .choice(_, let cases, let otherwise):
                for found in cases { collect(found.steps) }
                collect(otherwise)
            case .whereMore(let steps, let otherwise):
                collect(steps)
                collect(otherwise)
            default: break
            }
        }
    }

    // MARK: Layouts

    private mutating func write(_ steps: [LayoutStep], indent: Int) {
        let space = String(repeating: "  ", count: indent)
        for step in steps {
            switch step {
            case .choice(let path, let cases, let otherwise)
            where cases.count == 1 && FlagChoice(cases[0].values) != nil:
                guard let flag = FlagChoice(cases[0].values) else { continue }
                text += "\(space)where_set(\(Self.arguments(path)), \(flag.bit), {\n"
                write(flag.isSet ? cases[0].steps : otherwise, indent: indent + 1)
                text += "\(space)}, {\n"
                write(flag.isSet ? otherwise : cases[0].steps, indent: indent + 1)
                text += "\(space)}),\n"
            case .choice(let path, let cases, let otherwise):
                text += "\(space)choose(\(Self.arguments(path)), {\n"
                for found in cases {
                    for value in found.values.dropLast() {
                        text += "\(space)  [\(value)] = \(found.values.last ?? 0),\n"
                    }
                    text += "\(space)  [\(found.values.last ?? 0)] = {\n"
                    write(found.steps, indent: indent + 2)
                    text += "\(space)  },\n"
                }
                text += "\(space)}, {\n"
                write(otherwise, indent: indent + 1)
                text += "\(space)}),\n"
            case .whereMore(let steps, let otherwise):
                text += "\(space)where_more({\n"
                write(steps, indent: indent + 1)
                text += "\(space)}, {\n"
                write(otherwise, indent: indent + 1)
                text += "\(space)}),\n"
            default: text += "\(space)\(line(step)),\n"
            }
        }
    }

    private func line(_ step: LayoutStep) -> String {
        switch step {
        case .number(let name, let type, let order, let style):
            "\(type)(\(Self.quoted(name))\(Self.argument(order))\(argument(style)))"
        case .bytes(let name, let length, let style):
            "bytes(\(Self.quoted(name)), \(Self.rule(length))\(argument(style)))"
        case .terminated(let name, let limit): "text(\(Self.quoted(name)), \(limit))"
        case .payload(let name): "payload(\(Self.quoted(name)))"
        case .structure(let name, let layout): "group(\(Self.quoted(name)), layouts.\(names[layout]))"
        case .list(let name, let layout, let length):
            "list(\(Self.quoted(name)), layouts.\(names[layout])\(length.map { ", " + Self.rule($0) } ?? ""))"
        case .numbers(let name, let type, let order, let length, let style):
            """
            numbers(\(type)(\(Self.quoted(name))\(Self.argument(order))\(argument(style))), \(Self.quoted(name)), \
            \(Self.rule(length)))
            """
        case .repeated(let step, let length):
            "again(\(line(step)), \(Self.quoted(step.name ?? "")), \(Self.rule(length)))"
        case .check(let path, .atMost(let limit)): "at_most(\(limit), \(Self.arguments(path)))"
        case .check(let path, .oneOf(let values)):
            "one_of({ \(values.map(String.init).joined(separator: ", ")) }, \(Self.arguments(path)))"
        case .choice, .whereMore: ""
        }
    }

    private static func argument(_ order: FieldOrder) -> String {
        switch order {
        case .sender: ""
        case .little: ", LITTLE"
        case .big: ", BIG"
        }
    }

    private func argument(_ style: FieldStyle) -> String {
        switch style {
        case .decimal: ""
        case .hexadecimal: ", HEX"
        case .text: ", TEXT"
        case .address: ", ADDRESS"
        case .hardwareAddress: ", HARDWARE"
        case .padding: ", PADDING"
        case .labels(let found): ", named(labels.\(labels[found] ?? "none"))"
        case .flags(let found): ", flags(labels.\(labels[found] ?? "none"))"
        }
    }

    private static func rule(_ rule: LengthRule) -> String {
        switch rule {
        case .constant(let length): "\(length)"
        case .upTo(let length): "up_to(\(length))"
        case .value(let path): "of(\(arguments(path)))"
        case .rest(let total, let path): "rest(\(total), \(arguments(path)))"
        case .quotient(let path, let less, let by): "part(\(less), \(by), \(arguments(path)))"
        case .filler(let path, let multiple): "filler(\(multiple), \(arguments(path)))"
        case .product(let first, let second): "product(of(\(arguments(first))), of(\(arguments(second))))"
        }
    }

    private static func arguments(_ path: FieldPath) -> String {
        path.count == 1 ? quoted(path[0]) : "{ \(path.map(quoted).joined(separator: ", ")) }"
    }

    static func quoted(_ text: String) -> String {
        var result = "\""
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): result += "\\" + String(UnicodeScalar(byte))
            case 0x20..<0x7F: result += String(UnicodeScalar(byte))
            default: result += "\\\(byte / 100)\(byte / 10 % 10)\(byte % 10)"
            }
        }
        return result + "\""
    }

    // MARK: Fields and messages

    private mutating func writeFields() {
        text += "\n-- Every field: name, type in Wireshark, how it is shown, and what its numbers mean.\n"
        for field in PluginFields(messages).fields {
            var line = "field(\(Self.quoted(field.name)), \(Self.quoted(field.type))"
            let meaning = field.hasOneMeaning ? field.labels.flatMap { labels[$0] } : nil
            if field.isHexadecimal || meaning != nil { line += field.isHexadecimal ? ", base.HEX" : ", base.DEC" }
            if let meaning { line += ", labels.\(meaning)" }
            text += line + ")\n"
        }
        text +=
            """
            \n-- What Wireshark's own dissectors call the same fields, in which message, \
            for filters that people have.\n
            """
        for twin in WiresharkTwin.all {
            text += "also(\(Self.quoted(twin.name)), \(Self.quoted(twin.message)), \(Self.quoted(twin.theirs)))\n"
        }
    }

    private mutating func writeMessages() {
        text += "\n-- Every message: protocol, name, layout, and what the info column says behind the name.\n"
        for (number, message) in messages.messages.enumerated() {
            text +=
                """
                messages[\(number + 1)] = { protocol = \(Self.quoted(message.protocolName)), \
                name = \(Self.quoted(message.name)),
                """
            text += " layout = layouts.\(names[message.layout])"
            if !message.summary.isEmpty {
                text += ",\n  summary = { \(message.summary.map(Self.part).joined(separator: ", ")) }"
            }
            text += " }\n"
        }
        text += "\n-- Which message it is, by dialect or group and by the number that it begins with.\n"
        for table in messages.tables {
            text += "kinds[\(Self.quoted(table.name))] = {"
            for (index, row) in table.rows.enumerated() {
                text += index % 6 == 0 ? "\n  " : " "
                text += "[\(row.number)] = messages[\(row.message + 1)],"
            }
            text += "\n}\n"
        }
    }

    private static func part(_ part: ServiceSummaryPart) -> String {
        func call(_ word: String, _ texts: StaticString...) -> String {
            "{ \"\(word)\", \(texts.map { quoted($0.description) }.joined(separator: ", ")) }"
        }
        return switch part {
        case .constant(let text): call("constant", text)
        case .sender(let text): call("sender", text)
        case .number(let text, let field): call("number", text, field)
        case .label(let text, let field): call("label", text, field)
        case .flags(let text, let field): call("flags", text, field)
        case .text(let text, let field): call("text", text, field)
        case .size(let text, let field): call("size", text, field)
        case .bits(let text, let field): call("bits", text, field)
        case .list(let text, let field): call("list", text, field)
        case .choice(let field, let zero, let other): call("choice", field, zero, other)
        case .route(let from, let to): call("route", from, to)
        }
    }
}

/// A set of byte values that share a branch because one bit is set, or is clear.
private struct FlagChoice {
    var bit: UInt64
    var isSet: Bool

    init?(_ values: [UInt64]) {
        for number in 0..<8 {
            bit = 1 << number
            isSet = values.first.map { $0 & 1 << number != 0 } ?? false
            if values == (0...UInt64(UInt8.max)).filter({ ($0 & bit != 0) == isSet }) { return }
        }
        return nil
    }
}
