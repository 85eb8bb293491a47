import Foundation
import TestSupport
import Testing

@testable import BridgeProgram
@testable import BridgeStatusAPI

/// A bridge and the program that asks it may be of different versions, and so may whoever reads the JSON.
@Suite(.slow) struct StatusCompatibilityTests {
    private static let releases = Release.having("outputs/status.json")

    @Test(arguments: releases) func nothingOfAnOldStatusIsLost(_ release: Release) throws {
        let old = try release.text(of: "outputs/status.json")
        let document = try StatusCoding.decode(Data(old.utf8))
        let new = try JSONValue(try StatusCoding.encode(document))
        #expect(new.difference(from: try JSONValue(old)) == nil)
        #expect(!document.legacy.queues.isEmpty)
    }

    /// The recorded bridge was healthy, and so sent neither key.
    @Test(arguments: releases) func aFailedProxyKeepsItsKeys(_ release: Release) throws {
        var document = try StatusCoding.decode(Data(try release.bytes(of: "outputs/status.json")))
        document.legacy.proxies[0].addressHolder = "a host"
        document.legacy.proxies[0].lastLoss = "a loss"
        let json = try JSONSerialization.jsonObject(with: Data(try StatusCoding.encode(document).utf8)) as? NSDictionary
        let proxy = try #require(((json?["legacy"] as? NSDictionary)?["proxies"] as? [NSDictionary])?.first)
        #expect(proxy["addressHolder"] as? String == "a host" && proxy["lastLoss"] as? String == "a loss")
    }

    @Test(arguments: releases) func theTotemSideHasBothNames(_ release: Release) throws {
        let document = try StatusCoding.decode(Data(try release.bytes(of: "outputs/status.json")))
        #expect(document.totem.name == "totem")
        #expect(StatusText.render(document).contains("\ntotem: quorate, "))
        let json = try #require(
            try JSONSerialization.jsonObject(with: Data(try StatusCoding.encode(document).utf8)) as? [String: Any]
        )
        var sides: [String: NSDictionary] = [:]
        for name in ["corosync", "totem"] {
            var side = try #require(json[name] as? [String: Any])
            #expect(side.removeValue(forKey: "name") as? String == name)
            sides[name] = side as NSDictionary
        }
        #expect(sides["corosync"] == sides["totem"])
    }

    @Test(arguments: releases) func theExitStatusTellsWhetherAllIsWell(_ release: Release) throws {
        let folder = try TemporaryFolder()
        let old = try release.bytes(of: "outputs/status.json")
        var document = try StatusCoding.decode(Data(old))
        let endpoint = try AdminEndpoint(path: "\(folder.path)/bridge.sock")
        let past = -60.0
        for (clock, problems, status) in [
            (StatusTime.freshClock, [], Int32(0)), (StatusTime.freshClock, ["node3 is down"], 1), (past, [], 1),
        ] {
            (document.clock, document.problems) = (clock, problems)
            endpoint.publish(document)
            let text = try Program.run(["status", "--socket", "bridge.sock"], in: folder.path)
            #expect(text.status == status, "\(text.output)\(text.errors)")
            #expect(text.output.contains("has done nothing for") == (clock == past))
            #expect(text.output.hasPrefix("cluster \(document.cluster): "))
            let json = try Program.run(["status", "--socket", "bridge.sock", "--json"], in: folder.path)
            #expect(try JSONValue(json.output).hasShape(of: try JSONValue(try StatusCoding.encode(document))))
        }
    }
}
