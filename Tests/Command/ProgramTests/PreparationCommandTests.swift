import Foundation
import TestSupport
import Testing

/// `ringbridge convert` and `ringbridge check` as an operator runs them.
@Suite(.slow) struct PreparationCommandTests {
    let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        let key = try folder.write("authkey", String(repeating: "k", count: 128))
        try FileManager.default.setAttributes([.posixPermissions: 0o400], ofItemAtPath: key)
        try folder.write(
            "old.conf",
            """
            totem {
                version: 2
                transport: udpu
                keyfile: \(key)
            }
            nodelist {
            \((1...3).map { "    node {\n        ring0_addr: 10.0.0.\($0)\n        nodeid: \($0)\n        name: n\($0)\n    }" }.joined(separator: "\n"))
            }
            """
        )
        let nodes = (1...3).map { "<node id=\"\($0)\" uname=\"n\($0)\"/>" }.joined()
        try folder.write("cib.xml", "<cib><configuration><nodes>\(nodes)</nodes></configuration></cib>")
    }

    /// Runs the program in the folder; standard output, standard error and exit status.
    private func run(_ arguments: [String]) throws -> (output: String, errors: String, status: Int32) {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: BuiltProgram.path)
        process.arguments = arguments
        process.currentDirectoryURL = URL(fileURLWithPath: folder.path)
        let (output, errors) = (Pipe(), Pipe())
        process.standardOutput = output
        process.standardError = errors
        try process.run()
        let texts = [output, errors].map {
            String(decoding: $0.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        }
        process.waitUntilExit()
        return (texts[0], texts[1], process.terminationStatus)
    }

    @Test func convertsAndChecks() throws {
        let printed = try run(["convert", "old.conf", "--cib", "cib.xml"])
        #expect(
            printed.status == 0 && printed.output.contains("transport: knet\n") && printed.errors.contains("To do:\n")
        )
        #expect(try run(["convert", "old.conf", "--udpu", "--cib", "cib.xml", "--output", "new.conf"]).status == 0)
        let checked = try run(["check", "--old", "old.conf", "--new", "new.conf", "--cib", "cib.xml"])
        // The cluster has no quorum provider and no fence device.
        #expect(
            checked.status == 1 && checked.output.contains("\nDo not begin: 2 of "),
            "\(checked.output)\(checked.errors)"
        )
    }

    @Test func convertsAClusterConfForTheBridge() throws {
        let fence = "<fence><method name='1'><device name='pdu'/></method></fence>"
        let nodes = (1...3).map { "<clusternode name='n\($0)' nodeid='\($0)'>\(fence)</clusternode>" }
        try folder.write(
            "cluster.conf",
            """
            <cluster name='shop' config_version='1'><fence_daemon post_join_delay='-1'/>
            <clusternodes>\(nodes.joined())</clusternodes>
            <fencedevices><fencedevice name='pdu' agent='fence_apc' passwd='opensesame'/></fencedevices>
            <rm><service name='www'><ip address='10.0.2.1'/></service></rm></cluster>
            """
        )
        let command = ["convert", "cluster.conf", "--output", "new"]
        let addresses = (1...3).flatMap { ["--old-address=n\($0)=10.0.0.\($0)", "--new-address=n\($0)=10.0.1.\($0)"] }
        let converted = try run(command + addresses)
        #expect(converted.status == 0 && !converted.errors.contains("opensesame"), "\(converted.errors)")
        for name in ["cib.xml", "pcs-commands.sh"] {
            let attributes = try FileManager.default.attributesOfItem(atPath: "\(folder.path)/new/\(name)")
            #expect(attributes[.posixPermissions] as? Int == 0o600)
        }
        #expect(try run(command + addresses).errors.contains("already exists"))
        #expect(try run(command + ["--force"]).errors.contains("bridge.yaml: would not match"))

        try folder.writeScript("fence_apc", "exit 1")
        let settings = [
            ("new/corosync.conf", "totem {", "keyfile: \(folder.path)/authkey"),
            ("new/bridge.yaml", "fencing:", "agentDirectory: \(folder.path)"),
        ]
        for (name, section, line) in settings {
            let text = try String(contentsOfFile: "\(folder.path)/\(name)", encoding: .utf8)
            try folder.write(name, text.replacing(section, with: "\(section)\n  \(line)"))
        }
        let checked = try run(["check", "--config", "new/bridge.yaml", "--cib", "new/cib.xml"])
        #expect(checked.status == 0, "\(checked.output)\(checked.errors)")
        #expect(checked.output.contains("the CIB excludes n1 and n2"))

        // The manual copies the files to a node's /etc, which is below the folder here.
        let etc = "\(folder.path)/etc/"
        for directory in ["cluster", "corosync", "ringbridge"] {
            try FileManager.default.createDirectory(atPath: etc + directory, withIntermediateDirectories: true)
        }
        let places = ["cluster.conf": "cluster/cluster.conf", "new/corosync.conf": "corosync/corosync.conf"]
        for (name, place) in places {
            try FileManager.default.moveItem(atPath: "\(folder.path)/\(name)", toPath: etc + place)
        }
        let text = try String(contentsOfFile: "\(folder.path)/new/bridge.yaml", encoding: .utf8)
        try folder.write("etc/ringbridge/shop.yaml", text.replacing("/etc/", with: etc))
        let installed = try run(["check", "--config", "etc/ringbridge/shop.yaml", "--cib", "new/cib.xml"])
        #expect(installed.status == 0, "\(installed.output)\(installed.errors)")

        // A workstation has no key.
        try FileManager.default.removeItem(atPath: "\(folder.path)/authkey")
        let keyless = try run(["check", "--config", "etc/ringbridge/shop.yaml", "--cib", "new/cib.xml"])
        #expect(keyless.status == 3 && keyless.output.contains("not checked: the key file"), "\(keyless)")
    }

    @Test func aKnetClusterIsAssessedFromItsFiles() throws {
        let old = try String(contentsOfFile: "\(folder.path)/old.conf", encoding: .utf8)
        let knet = old.replacing("udpu", with: "knet")
        try folder.write("knet.conf", knet)
        let options = ["--cib", "cib.xml", "--release", "rhel-9"]
        let converted = try run(["convert", "knet.conf"] + options)
        let checked = try run(["check", "--old", "knet.conf"] + options)
        #expect(converted.output == knet && converted.errors.hasPrefix("No conversion is needed"))
        // The cluster has no fence device.
        #expect(converted.errors.hasSuffix(checked.output) && converted.status == 1 && checked.status == 1)
        #expect(try run(["check"] + options).output.contains("not checked: whether the nodes run corosync 2 or 3"))
        #expect(try run(["check", "--network"] + options).status == 2)
    }

    private func writeKnetRing(votes: [Int] = [1, 1, 1]) throws {
        let nodes = zip(1..., votes).map {
            "node {\nname: n\($0)\nnodeid: \($0)\nquorum_votes: \($1)\nring0_addr: 127.0.0.\($0)\n}\n"
        }
        try folder.write(
            "knet.conf",
            "totem {\nversion: 2\ntransport: knet\n}\nnodelist {\n\(nodes.joined())}\n"
                + "quorum {\nprovider: corosync_votequorum\n}\n"
        )
    }

    @Test func aClusterWithoutPacemakerIsJudgedByItsFile() throws {
        let command = ["check", "--old", "knet.conf", "--release", "debian-13", "--pacemaker", "none"]
        try writeKnetRing()
        let healthy = try run(command)
        #expect(healthy.status == 0, "\(healthy)")
        #expect(healthy.output.hasSuffix("Nothing stops the upgrade. Left out: fencing and the services.\n"))
        #expect(try run(command + ["--cib", "cib.xml"]).status == 2)
        try writeKnetRing(votes: [3, 1, 1])
        #expect(try run(command).status == 1)
    }

    @Test func theCheckOfAGatewayPassesOnlyWithTheStatement() throws {
        try writeKnetRing(votes: [1, 1, 0])
        try folder.write(
            "gateway.yaml",
            "groups: [a]\nrings: [{name: e, config: knet.conf, node: n3}]\n"
                + "peer: {listen: \"127.0.0.1:5420\", keyFile: authkey}\n"
        )
        let command = ["gateway", "--config", "gateway.yaml", "--check"]
        #expect(try run(command).status == 3)
        #expect(try run(command + ["--without-pacemaker-or-dlm"]).status == 0)
    }

    @Test func aMemberThatCouldCostCheckpointsDoesNotStart() throws {
        let nodes = "nodes: [{ id: 1, address: 127.0.0.1 }, { id: 2, address: 127.0.0.2 }]"
        try folder.write("node.yaml", "protocol: corosync\ndialect: corosync-1\ncluster: a\nid: 1\n\(nodes)\n")
        let result = try run(["node", "--config", "node.yaml"])
        #expect(result.status == 2 && result.errors.contains("--without-checkpoints"), "\(result)")
    }

    @Test func keepsAFileThatIsThere() throws {
        try folder.write("new.conf", "mine")
        let refused = try run(["convert", "old.conf", "--cib", "cib.xml", "--output", "new.conf"])
        #expect(
            refused.status == 2
                && refused.errors
                    == "ringbridge: new.conf: already exists; choose another name, or overwrite it with --force\n"
        )
        #expect(try String(contentsOfFile: "\(folder.path)/new.conf", encoding: .utf8) == "mine")
        #expect(try run(["convert", "old.conf", "--cib", "cib.xml", "--output", "new.conf", "--force"]).status == 0)
        #expect(
            try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted() == [
                "authkey", "cib.xml", "new.conf", "old.conf",
            ]
        )
    }

    @Test(arguments: [0o600, 0o640, 0o400]) func writesNothingMoreReadableThanItsInput(_ mode: Int) throws {
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: "\(folder.path)/old.conf")
        try folder.write("new.conf", "readable")
        #expect(try run(["convert", "old.conf", "--cib", "cib.xml", "--output", "new.conf", "--force"]).status == 0)
        var status = stat()
        let result = stat("\(folder.path)/new.conf", &status)
        let others: mode_t = status.st_mode & 0o077
        #expect(result == 0 && others == 0)
    }

    @Test func neitherCopiesNorPrintsAnInlineKey() throws {
        try folder.write("secret.conf", "totem {\nversion: 2\ncluster_name: a\nkey: opensesame\n}\n")
        try folder.write(
            "members.txt",
            "runtime.totem.pg.mrp.srp.members.1.ip (str) = r(0) ip(10.0.0.1) \nruntime.totem.pg.mrp.srp.members.1.status (str) = joined\n"
        )
        let result = try run([
            "convert", "secret.conf", "--cib", "cib.xml", "--members", "members.txt", "--old-copy", "copy.conf",
        ])
        #expect(result.status == 2 && result.output.isEmpty)
        #expect(
            result.errors.contains("secret.conf:4: holds a secret key") && !result.errors.contains("opensesame"),
            "\(result.errors)"
        )
        #expect(!FileManager.default.fileExists(atPath: "\(folder.path)/copy.conf"))
    }

    @Test func rehearses() throws {
        // Nobody needs keys for it.
        #expect(try run(["convert", "old.conf", "--cib", "cib.xml", "--output", "new.conf"]).status == 0)
        let files = ["rehearse", "--old", "old.conf", "--new", "new.conf", "--cib", "cib.xml", "--seeds", "0"]
        // corosync.conf without votequorum: nobody counts votes.
        let result = try run(files + ["--html", "page.html"])
        #expect(
            result.status == 0 && result.output.contains("\nRehearsal passed: 3 steps"),
            "\(result.output)\(result.errors)"
        )
        #expect(try String(contentsOfFile: "\(folder.path)/page.html", encoding: .utf8).hasPrefix("<!DOCTYPE html>"))
        let refused = try run(files + ["--html", "old.conf"])
        #expect(refused.status == 2 && refused.errors.contains("is not an HTML page"))
        #expect(try run(["rehearse", "--old", "old.conf"]).status == 2)
    }

    @Test func saysWhatItCannotUse() throws {
        for arguments in [
            ["convert", "nothing.conf"], ["convert", "cib.xml"], ["check", "--old", "old.conf", "--new", "cib.xml"],
        ] {
            let result = try run(arguments)
            #expect(
                result.status == 2 && result.output.isEmpty && result.errors.hasPrefix("ringbridge: "),
                "\(arguments)"
            )
        }
    }

    @Test(
        arguments: [
            ([1, 1, 1, 1, 1], "", 0, "ok margin every step keeps quorum, even if one more node fails"),
            ([1, 1, 1], "", 0, "ok margin every step keeps quorum; while n3 is offline, n1, n2 must stay up"),
            ([3, 1, 1], "", 1, "step 3 loses quorum: without n1, the others have 2 of the 3 votes"),
            ([1, 1], #"<cman two_node="1" expected_votes="1"/>"#, 1, "fail two nodes"),
            ([1, 1, 1], #"<fence_devices><device name="apc"/></fence_devices>"#, 1, "fail fencing"),
            ([1, 1, 1], #"<rm><resources><clusterfs name="data"/></resources></rm>"#, 0, "warn file systems"),
        ] as [([Int], String, Int32, String)]
    )
    func checksTheFilesOfABridge(_ votes: [Int], _ more: String, _ status: Int32, _ line: String) throws {
        let nodes = Array(zip(1..., votes))
        let members = nodes.map { #"<clusternode name="n\#($0)" nodeid="\#($0)" votes="\#($1)"/>"# }.joined()
        try folder.write(
            "cluster.conf",
            #"<cluster name="a" config_version="1">\#(more)<clusternodes>\#(members)</clusternodes></cluster>"#
        )
        let list = nodes.map {
            "node {\nnodeid: \($0)\nname: n\($0)\nquorum_votes: \($1)\nring0_addr: 127.0.2.\($0)\n}\n"
        }.joined()
        try folder.write(
            "ring.conf",
            "totem {\nversion: 2\ntransport: udpu\n}\nnodelist {\n\(list)}\nquorum {\nprovider: corosync_votequorum\n}\n"
        )
        let addresses = nodes.map { "n\($0.0): 127.0.1.\($0.0)" }.joined(separator: ", ")
        try folder.write(
            "bridge.yaml",
            "cluster: a\nlegacy: { clusterConf: cluster.conf, addresses: { \(addresses) } }\n"
                + "totem: { corosyncConf: ring.conf }\nfencing: { method: manual }\n"
        )
        let result = try run(["check", "--config", "bridge.yaml"])
        #expect(result.status == status, "\(result)")
        #expect(result.output.split(separator: " ").joined(separator: " ").contains(line), "\(result)")
    }

    @Test(arguments: [("corosync", false), ("classic openais (with plugin)", true)])
    func theFilesAloneShowWhatAReleaseLacks(stack: String, needsDowntime: Bool) throws {
        try folder.write(
            "docker.xml",
            """
            <cib validate-with='pacemaker-2.10'><configuration><crm_config><cluster_property_set id='o'>
            <nvpair id='i' name='cluster-infrastructure' value='\(stack)'/></cluster_property_set></crm_config>
            <nodes><node id='1' uname='n1'/></nodes><resources>
            <primitive id='d' class='ocf' provider='heartbeat' type='docker'/></resources></configuration></cib>
            """
        )
        _ = try run(["convert", "old.conf", "--cib", "cib.xml", "--output", "new.conf"])
        for command in ["convert old.conf", "check --old old.conf --new new.conf"] {
            let result = try run("\(command) --cib docker.xml --release rhel-9".components(separatedBy: " "))
            let text = result.output + result.errors
            #expect(result.status != 0 && text.contains("use podman"), "\(text)")
            #expect(text.contains("runs corosync 1") == needsDowntime)
        }
    }

    @Test(arguments: [
        ("convert sos.tar.xz", "unpack it"), ("decode sos.tar.xz", "`ringbridge analyze`"),
        ("check --old cluster.conf", "`ringbridge convert cluster.conf"),
        ("analyze cluster.conf", "`ringbridge convert cluster.conf"),
        ("convert cluster.conf --release rhel-7 --output new", "RHEL 7 has corosync 2"),
    ])
    func aWrongFileOrReleaseGetsAdvice(command: String, advice: String) throws {
        try folder.write("sos.tar.xz", "\0")
        let nodes = "<clusternodes><clusternode name='n' nodeid='1'/></clusternodes>"
        try folder.write("cluster.conf", "<cluster name='a' config_version='1'>\(nodes)</cluster>")
        let result = try run(command.components(separatedBy: " "))
        #expect(result.status == 2 && result.errors.contains(advice), "\(result)")
        #expect(!FileManager.default.fileExists(atPath: "\(folder.path)/new"))
    }
}
