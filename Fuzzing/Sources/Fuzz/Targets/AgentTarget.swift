import UpgradeAgent
import UpgradeEngine

/// A node's output as `ringbridge upgrade` reads it, and a CIB as its agent does.
struct AgentTarget: FuzzTarget {
    static let seeds = [
        "motd\nringbridge-missing x86_64\n",
        #"ringbridge-reply {"log":[],"reply":{"failure":{"_0":{"kind":"busy","text":"wait"}}}}"# + "\n",
        """
        <cib><resources><group id="g"><primitive id="a" template="t"><operations id="o">\
        <op name="monitor" interval="P1DT2M" timeout="2min" role="Promoted"/></operations></primitive></group>\
        <template id="t"><operations id-ref="o"/></template></resources></cib>
        """,
    ]

    func run(_ input: UnsafeRawBufferPointer) {
        var output = AgentOutput()
        try? output.append(input)
        _ = try? ResourceCatalog(cib: String(decoding: input, as: UTF8.self))
    }
}
