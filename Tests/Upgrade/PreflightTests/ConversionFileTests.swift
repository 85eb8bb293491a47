import Configuration
import Foundation
import RelayConfiguration
import Reporting
import TestSupport
import Testing

@testable import Preflight

/// What `convert` and `check` do with files, pipes and hosts.
@Suite struct ConversionFileTests {
    private let workspace: Workspace
    private let old: String

    private static let multicast = "totem {\nversion: 2\ncluster_name: shop\nsecauth: off\n}\n"

    init() throws {
        workspace = try Workspace()
        old = try workspace.directory.write("old.conf", workspace.old())
    }

    private func refusal(_ files: ConversionFiles, replaces: Bool = true) -> String {
        #expect(throws: ConfigurationError.self) { try files.convert(to: .knet, cib: nil, replaces: replaces) }?
            .description ?? ""
    }

    private func members(id: UInt32) throws -> String {
        let prefix = "runtime.totem.pg.mrp.srp.members.\(id)"
        return try workspace.directory.write(
            "members.txt",
            "\(prefix).ip (str) = r(0) ip(10.0.0.1) \n\(prefix).status (str) = joined\n"
        )
    }

    @Test(
        arguments: ["old.conf", "./old.conf", "symbolic", "hard", "here/old.conf", "authkey", "cib.xml"],
        [false, true]
    )
    func neverOverwritesAnInput(_ name: String, _ replaces: Bool) throws {
        let cib = try workspace.directory.write("cib.xml", "<cib/>")
        try #require(symlink(old, workspace.path("symbolic")) == 0 && link(old, workspace.path("hard")) == 0)
        try #require(symlink(".", workspace.path("here")) == 0)
        let before = try String(contentsOfFile: workspace.path(name), encoding: .utf8)
        for input in [old, workspace.path("symbolic")] {
            let message = refusal(
                ConversionFiles(old: input, cib: cib, output: workspace.path(name)),
                replaces: replaces
            )
            #expect(message.contains("is the same file as") && !message.contains("--force"), "\(message)")
        }
        #expect(try String(contentsOfFile: workspace.path(name), encoding: .utf8) == before)
    }

    @Test(arguments: [
        ("old.conf", "new.conf"), ("members.txt", "new.conf"), ("copy.conf", "./copy.conf"), ("copy.conf", "old.conf"),
    ])
    func keepsTheCopyApartFromEveryOtherFile(_ copy: String, _ output: String) throws {
        try workspace.directory.write("old.conf", Self.multicast)
        let files = ConversionFiles(
            old: old,
            members: try members(id: 1),
            oldCopy: workspace.path(copy),
            output: workspace.path(output)
        )
        #expect(refusal(files).contains("is the same file as"))
        #expect(
            try FileManager.default.contentsOfDirectory(atPath: workspace.directory.path).sorted() == [
                "authkey", "members.txt", "old.conf",
            ]
        )
    }

    /// The advice of a refusal can be followed without `--force`.
    @Test func aRefusalLeavesNoFileBehind() throws {
        try workspace.directory.write("old.conf", Self.multicast)
        let list = try members(id: 167_772_161)
        let files = ConversionFiles(
            old: old,
            members: list,
            oldCopy: workspace.path("copy.conf"),
            output: workspace.path("new.conf")
        )
        #expect(refusal(files).hasPrefix("\(list): knet accepts node ids up to 65535"))
        _ = try files.convert(to: .udpu, cib: nil, replaces: false)
        #expect(
            try RelaySettings(old: workspace.path("copy.conf"), new: workspace.path("new.conf")).nodes.map(\.id) == [
                167_772_161
            ]
        )
    }

    @Test func replacesOnlyRegularFiles() throws {
        try #require(mkfifo(workspace.path("fifo"), 0o600) == 0)
        #expect(refusal(ConversionFiles(old: old, output: workspace.path("fifo"))).contains("is not a regular file"))
    }

    @Test(arguments: [0o600, 0o640, 0o400] as [mode_t]) func writesNothingMoreReadableThanItsInput(_ mode: mode_t)
        throws
    {
        chmod(old, mode)
        _ = try ConversionFiles(old: old, output: workspace.path("new.conf")).convert(
            to: .knet,
            cib: nil,
            replaces: false
        )
        #expect(
            try FileManager.default.attributesOfItem(atPath: workspace.path("new.conf"))[.posixPermissions] as? Int
                == 0o600
        )
    }

    @Test func refusesProxmoxVE() throws {
        #expect(Proxmox.refusal(of: old, root: workspace.directory.path) == nil)
        try FileManager.default.createDirectory(atPath: workspace.path("etc/pve"), withIntermediateDirectories: true)
        #expect(
            Proxmox.refusal(of: old, root: workspace.directory.path)?.problem.hasPrefix("this host runs Proxmox VE")
                == true
        )
        let new = try workspace.directory.write(
            "new.conf",
            try CorosyncConversion(workspace.old(), file: "old.conf").text
        )
        try #require(
            symlink(
                try workspace.directory.write("etc/pve/corosync.conf", workspace.old()),
                workspace.path("link.conf")
            ) == 0
        )
        #expect(refusal(ConversionFiles(old: workspace.path("link.conf"))).contains("Proxmox VE is not supported"))
        let complaints = try PreflightInput(old: workspace.path("link.conf"), new: new, pacemaker: nil).complaints
        #expect(complaints.map(\.subject) == ["platform"] && complaints.first?.severity == .critical)
    }

    @Test func notesTheLayoutOfProxmoxVE() throws {
        let text =
            "logging {\n}\nnodelist {\nnode {\nname: a\nnodeid: 1\nquorum_votes: 1\nring0_addr: 10.0.0.1\n}\n}\nquorum {\n}\n"
            + "totem {\ncluster_name: a\nconfig_version: 3\nkeyfile: \(workspace.key)\nversion: 2\n}\n"
        #expect(try CorosyncConversion(text, file: "old.conf").report.contains("looks like one from Proxmox VE"))
        #expect(try workspace.plan(text).complaints.map(\.severity) == [.notice])
    }

    /// As with `--old <(ssh node1 cat /etc/corosync/corosync.conf)`: a second read would find nothing.
    @Test func readsEachFileOnce() throws {
        let text = workspace.old(quorum: "device {\nmodel: net\nnet {\nalgorithm: lms\n}\n}").replacing(
            "        name: node2\n",
            with: ""
        )
        let cib = try Workspace.cib("node1", "beta", "node3")
        let pipes = try [text, try CorosyncConversion(text, file: "old.conf", cib: cib).text].map { text in
            let pipe = Pipe()
            try pipe.fileHandleForWriting.write(contentsOf: Data(text.utf8))
            try pipe.fileHandleForWriting.close()
            return pipe
        }
        let paths = pipes.map { "/dev/fd/\($0.fileHandleForReading.fileDescriptor)" }
        let plan = try PreflightInput(old: paths[0], new: paths[1], pacemaker: cib)
        withExtendedLifetime(pipes) {}
        #expect(
            plan.relay?.nodes.count == 3 && plan.complaints == []
                && plan.nodes.map(\.name) == ["node1", "beta", "node3"]
        )
        #expect(
            plan.old.quorumSection.mapValues(\.value) == [
                "provider": "corosync_votequorum", "device.model": "net", "device.net.algorithm": "lms",
            ]
        )
        #expect(plan.old.quorumSection["device.model"]?.place.file == paths[0])
    }

    /// The relay and `check` have one set of rules, and each fault is reported once.
    @Test(arguments: [
        ("token: 1000", "token: 2000"), ("mcastport: 5406", "mcastport: 5405"), ("name: node2", "name: other"),
        ("127.0.0.2", "127.0.0.9"),
        ("netmtu: 1260", ""), ("version: 2", "version: 2\nconfig_version: 1"), ("version: 2", ""),
        ("authkey", "missing"),
        ("version: 2", "version: 2\nknet_compression_model: zlib"), ("nodeid: 2", "nodeid: 1"),
    ])
    func checkReportsWhatTheRelayRefuses(_ line: String, _ replacement: String) throws {
        let new = try CorosyncConversion(workspace.old(), file: "old.conf").text.replacing(line, with: replacement)
        let plan = try workspace.plan(workspace.old(), new: new)
        let error = #expect(throws: ConfigurationError.self) {
            try RelaySettings(old: old, new: workspace.path("new.conf"))
        }
        #expect(plan.relay == nil && plan.complaints.map(\.sentence) == [error?.description ?? ""])
    }
}
