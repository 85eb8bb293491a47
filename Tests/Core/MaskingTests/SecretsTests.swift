import EngineKit
import Testing

@testable import Masking

@Suite struct SecretsTests {
    /// `%` stands for the secret.
    private static let forms = [
        "+ PGPASSWORD=% psql", "host=db password=% user=app", "tool --password % --port 1", "tool --api-key=% -v",
        "`/usr/bin/mysql -uroot -p% -e x` failed", "fence_ipmilan -l admin -p % -o status", "curl -u % https://a",
        "{\"password\": % }", "password: %", "proxy_password = % in dnf.conf", "> Authorization: % (401)",
        "GET https://mirror/repomd.xml?token=% failed", "(root) CMD (mysqldump -u backup -p% shop)",
        "<nvpair value=% name=\"passwd\"/>", "+  /cib//nvpair[@id='pdu-passwd']:  @value=%",
        "crm_resource -r pdu -p passwd -v % --force", "crm resource param pdu set passwd %", "cibsecret set a passwd %",
        "COMMAND=pcs host auth -u hacluster -p % n1", "CREATE USER a IDENTIFIED BY % ;", "echo % | passwd --stdin a",
        "mount -o user=a,pass=% //a/b", "snmpwalk -c % pdu", "ldapsearch -w % -x",
        "--wsrep_sst_auth=% --datadir=/d", "mysqladmin -u root password % -v", "DBPASS=% backup",
        "ipmitool user set password 2 % 20", "fence_apc_snmp -P % -o on",
    ]

    @Test(arguments: UInt64(0)..<4) func aTextWithoutAClueHasNoSecret(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let plain = "set echo by value @value user username crm_resource -v -p -P -a -w --update a/b x 7 ' \" && a1"
        let telling =
            "PASS --api-key Authorization Identified masterauth --stdin chpasswd cibsecret ipmitool sqlplus"
            + " mysqldump fence_ilo redis-cli _KG ?token http://a:b@c a%b (using"
        let (common, rare) = (plain.split(separator: " "), telling.split(separator: " "))
        var spared = 0
        for _ in 0..<1000 {
            let words = (0..<6).map { _ in
                let word = (Int.random(in: 0..<6, using: &random) == 0 ? rare : common).randomElement(using: &random)
                return "\(word ?? "")\([" ", " ", "=", ": "].randomElement(using: &random) ?? "")"
            }
            let text = words.joined()
            guard !Secrets.mayHaveMarker(text) else { continue }
            spared += 1
            #expect(Secrets.maskingMarked(text) { _ in } == text)
        }
        #expect(spared > 200)
    }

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
        "/etc/passwd: no such file", "ssh -p 22 root@node1", "mysql --port=3306", "sudo: PWD=/root ; USER=root",
        "Failed password for root from 10.0.0.1", "cannot reach http://db:8080", "<nvpair name=\"ip\" value=\"a\"/>",
        "(mysql) CMD (mkdir -p /backup)", "mkdir /var/lib/mysql && cp -pr /a /b", "BYPASS=1", "fence_ipmilan -P -o on",
    ])
    func anExplanationStaysAsItIs(text: String) { #expect(Secrets.masked(text) == text) }

    @Test(arguments: [
        ("sqlplus -s shop/canary@db @/opt/a.sql", "sqlplus -s shop/*** @/opt/a.sql"),
        ("cannot connect to pg://shop:cana", "cannot connect to pg://***"), ("mysql -pmysql db", "mysql -p*** db"),
        ("pcs stonith update f 'password=two words' a=1", "pcs stonith update f 'password=*** a=1"),
        ("nvpair[@id='f-passwd']: @value=two words, @a=1", "nvpair[@id='f-passwd']: @value=***, @a=1"),
        (#"a0="mysql" a1="-pcanary" a2="db""#, #"a0="mysql" a1="-p*** a2="db""#),
        ("login failed, password: canary", "login failed, password: ***"), ("-o user=a%canary", "-o user=a%***"),
    ])
    func aSecretWithinAWordIsReplaced(text: String, expected: String) { #expect(Secrets.masked(text) == expected) }

    @Test func aKnownValueNeedsNoMarker() {
        Secrets.learn(["Qx7", "Qx7 with spaces", "Qx7longer", "Q"])
        #expect(Secrets.masked("(Qx7) Qx7 with spaces aQx7longer1 Qx77 Q") == "(***) *** a***1 Qx77 Q")
        #expect(Secrets.masked("passwd=Qx7 with spaces failed") == "passwd=*** failed")
    }

    @Test(
        arguments: [
            ("passwd", "a b", ["a b"]), ("pass", "a", ["a"]), ("hexadecimal_kg", "0a", ["0a"]),
            ("options", "user=u,password=a,uid=5", ["a", "a,uid=5"]), ("url", "pg://u:a@db", ["a"]),
            ("passwd_script", "/bin/a", []), ("token", "21000", []), ("passwd", "lrm://", []),
            ("options", "user=u%a", ["a"]), ("options", "--wsrep_sst_auth=u:a -v", ["u:a"]),
        ] as [(String, String, [String])]
    )
    func theSecretsOfAParameter(name: String, value: String, secrets: [String]) {
        #expect(Secrets.values(inParameter: name, value) == secrets)
    }
}
