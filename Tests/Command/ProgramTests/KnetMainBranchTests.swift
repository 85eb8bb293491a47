import Foundation
import TestSupport
import Testing

/// Captures of healthy rings over knet's main branch.
@Suite(.slow) struct KnetMainBranchTests {
    private func run(_ command: String, _ name: String) throws -> (status: Int32, output: String, errors: String) {
        try DecodeArgumentTests.run([command, "--key", "\(name).key", "\(name).pcap.gz"])
    }

    @Test func counterModeIsDecrypted() throws {
        let result = try run("decode", "knet-ctr")
        #expect(result.output.contains("knet aes256-ctr/sha256") && result.output.contains("token_seq"))
        #expect(!result.output.contains("no key fits") && !result.output.contains("!!"))
        #expect(!result.errors.contains("cannot be decoded"))
    }

    @Test func anotherHeaderIsNoNetworkFault() throws {
        #expect(try run("decode", "knet-checksums").errors.contains("cluster packets cannot be decoded"))
        let report = try run("analyze", "knet-checksums").output
        #expect(report.contains("cluster packets cannot be decoded"))
        #expect(!report.contains("no working connection") && !report.contains("Nothing is wrong"))
    }
}
