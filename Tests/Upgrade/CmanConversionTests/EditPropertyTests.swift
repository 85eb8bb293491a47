import CmanConversion
import Configuration
import EngineKit
import Testing

/// Writes a cluster.conf in a random style, and beside it the file that the edits must produce.
private struct FilePair {
    private static let fillers = [
        "", " ", "\t", "<!-- é <service name='s1'/> config_version='1' -->", "<?note a='>'?>", "<![CDATA[<é>]]>",
        "é &amp; &#233;", "<x y=\"'/>\" z='\"'/>",
    ]

    private(set) var before = ""
    private(set) var after = ""
    private(set) var removed: Set<String> = []
    private var random: RandomSource
    private var lineBreak = ""
    private var isLatin1 = false

    init(seed: UInt64) {
        random = RandomSource(seed: seed)
        lineBreak = pick("\n", "\r\n")
        isLatin1 = .random(using: &random)
        keep(isLatin1 ? "<?xml version='1.0' encoding='ISO-8859-1'?>" : pick("", "\u{FEFF}", "<?xml version='1.0'?>"))
        let quote = pick("'", "\"")
        keep("<cluster alias='config_version=\"7\"'\(gap())config_version\(pick("=", " = "))\(quote)")
        change(pick("7", "007", "&#55;"), to: "12")
        keep("\(quote)\(pick("", " "))>\(filler())<clusternodes>")
        for number in 1...3 { addNode(number) }
        keep("</clusternodes><rm>")
        for number in 1...5 { addService("s\(number)") }
        keep("</rm>\(filler())</cluster>\(pick("", lineBreak))")
    }

    func encoded(_ text: String) -> [UInt8] {
        isLatin1 ? text.unicodeScalars.map { UInt8($0.value) } : Array(text.utf8)
    }

    private mutating func addNode(_ number: Int) {
        let quote = pick("'", "\"")
        keep("\(filler())<clusternode\(gap())name=\(quote)n\(number)\(quote)")
        change("", to: " nodeid=\(quote)\(number)\(quote)")
        keep(pick("/>", " />", "\(lineBreak)></clusternode >"))
    }

    private mutating func addService(_ name: String) {
        let content = pick("/>", ">\(lineBreak)\(filler())</service>")
        var element = "<service\(gap())name='\(name)é'\(content)"
        if .random(using: &random) {
            keep(lineBreak)
            element = "\(pick("", "\t", "  "))\(element)\(pick("", " "))\(lineBreak)"
        } else {
            keep("<!---->")
        }
        if .random(using: &random) {
            removed.insert("service:\(name)é")
            change(element, to: "")
        } else {
            keep(element)
        }
        let rest = filler()
        keep("<!---->\(rest)")
    }

    private mutating func change(_ old: String, to new: String) {
        before += old
        after += new
    }

    private mutating func keep(_ text: String) { change(text, to: text) }
    private mutating func pick(_ choices: String...) -> String { choices.randomElement(using: &random)! }
    private mutating func gap() -> String { pick(" ", "\t", lineBreak) }
    private mutating func filler() -> String { Self.fillers.randomElement(using: &random)! }
}

@Suite struct EditPropertyTests {
    @Test func editsChangeOnlyTheirOwnBytes() throws {
        for seed in 0..<200 as Range<UInt64> {
            let pair = FilePair(seed: seed)
            var document = try ClusterConfDocument(bytes: pair.encoded(pair.before), file: "cluster.conf")
            #expect(document.bytes == pair.encoded(pair.before), "seed \(seed)")
            document.version = 12
            document.addMissingIDs(["n1": 1, "n2": 2, "n3": 3])
            document.removeServices(pair.removed)
            #expect(document.bytes == pair.encoded(pair.after), "seed \(seed): \(document.text)")
            #expect(try ClusterConfDocument(bytes: document.bytes, file: "").hasSameContent(as: document))
        }
    }

    @Test func aDamagedFileIsRefusedOrReadsBackAfterEdits() throws {
        var random = RandomSource(seed: 1)
        var editedCount = 0
        for seed in 0..<1000 as Range<UInt64> {
            let pair = FilePair(seed: seed)
            var bytes = pair.encoded(pair.before)
            let index = Int.random(in: bytes.indices, using: &random)
            let damage = ["", "]]", ">", "\n", "\r", "'", "\u{FEFF}", "<cman/>"].randomElement(using: &random)!
            bytes.replaceSubrange(index..<index + .random(in: 0...1, using: &random), with: damage.utf8)
            guard var document = try? ClusterConfDocument(bytes: bytes, file: "") else { continue }
            editedCount += 1
            document.removeServices(pair.removed)
            document.removeNodes(["n2"], joining: "n1")
            document.waitForProxies()
            #expect(try ClusterConfDocument(bytes: document.bytes, file: "").hasSameContent(as: document), "\(seed)")
        }
        #expect(editedCount > 200)
    }

    @Test(.timeLimit(.minutes(1))) func editsALargeFileOnOneLine() throws {
        let services = (0..<20_000).map { "<service name='\($0)'/>" }
        var document = try ClusterConfDocument("<cluster><rm>\(services.joined())</rm></cluster>", file: "")
        document.removeServices(Set(document.serviceNames.dropLast()))
        #expect(document.text == "<cluster><rm><service name='19999'/></rm></cluster>")
    }
}
