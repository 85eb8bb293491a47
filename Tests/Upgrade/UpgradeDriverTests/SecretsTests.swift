import Applications
import EngineKit
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

@Suite struct SecretsTests {
    /// `%` stands for the secret.
    private static let forms = [
        "+ PGPASSWORD=% psql", "host=db password=% user=app", "tool --password % --port 1", "tool --api-key=% -v",
        "`/usr/bin/mysql -uroot -p% -e x` failed", "fence_ipmilan -l admin -p % -o status", "curl -u % https://a",
        "{\"password\": % }", "password: %", "proxy_password = % in dnf.conf", "> Authorization: % (401)",
        "GET https://mirror/repomd.xml?token=% failed",
    ]

    @Test(arguments: 1...10 as ClosedRange<UInt64>) func onlyTheSecretIsReplaced(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let word = "Z" + String((0..<seed).compactMap { _ in "Z@:=&é-".randomElement(using: &random) })
        for form in Self.forms {
            for secret in [word, "'\(word) \(word)'", "\"\(word)\\\" \(word)\""] {
                let value = form.contains("Authorization") ? "Basic \(secret)" : secret
                #expect(Secrets.masked(form.replacing("%", with: value)) == form.replacing("%", with: "***"))
            }
        }
    }

    @Test(arguments: [
        "Permission denied (publickey,password).", "Access denied (using password: YES)", "token: 3000, token=3000",
        "/etc/passwd: no such file", "ssh -p 22 root@node1", "mysql --port=3306",
    ])
    func anExplanationStaysAsItIs(text: String) { #expect(Secrets.masked(text) == text) }

    @Test func theErrorOfANodeIsMaskedToo() throws {
        let admin = Administrator.patching(replicating: .pgsqlms)
        admin.cluster.interceptor = {
            $2.asAnswer == nil ? $2 : .failure(DriverFinding(.stepFailed, "psql: password=Z"))
        }
        #expect(try admin.apply().text.contains("psql: password=***)"))
    }
}
