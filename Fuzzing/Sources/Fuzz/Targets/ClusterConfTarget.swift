import CmanConversion
import CmanTools
import PacemakerPreflight

/// A cluster.conf, through its parsers, its edits and its conversion.
struct ClusterConfTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        edit(Array(input))
        let text = String(decoding: input, as: UTF8.self)
        // What `plan` reads beside it: /etc/fstab, and the copy of the agents.
        var request = ConversionRequest()
        request.storage.mounts = HostStorage.mounts(in: text)
        _ = OldAgents.files(in: ShellAnswer(listing: String(decoding: input, as: UTF8.self))).map(
            AgentInstaller.text(installing:)
        )
        guard let conversion = try? ClusterConversion(text: text, file: "cluster.conf", request: request) else {
            return
        }
        do {
            _ = try PacemakerCIB(text: conversion.files[.cib] ?? "", file: "cib.xml")
        } catch {
            fatalError("the converted CIB cannot be read: \(error)")
        }
        let ids = conversion.services.flatMap { [$0.group] + $0.resources }
        precondition(Set(ids).count == ids.count, "two resources share an id")
        let moved = ConvertedService.handoverSets(of: conversion.services).joined().map(\.group)
        precondition(
            moved.sorted() == conversion.services.map(\.group).sorted(),
            "a service does not move exactly once"
        )
    }

    private func edit(_ bytes: [UInt8]) {
        guard var document = try? ClusterConfDocument(bytes: bytes, file: "cluster.conf") else { return }
        precondition(document.bytes == bytes, "a file changes without an edit")
        // `check` and `plan` refuse a file without a node before they make a schedule.
        if !document.nodeNames.isEmpty {
            _ = HandoverSchedule(document.services, order: document.nodeNames, isBridged: true).costs
        }
        _ = document.isFormerRendering(of: document)
        document.version = 2
        document.removeServices(Set(document.serviceNames.prefix(1)))
        document.removeNodes(Set(document.nodeNames.prefix(1)))
        document.addMissingIDs(Dictionary(document.nodeNames.map { ($0, UInt32(1)) }) { first, _ in first })
        document.waitForProxies()
        document.removeQuorumDisk()
        let again = try? ClusterConfDocument(bytes: document.bytes, file: "cluster.conf")
        precondition(again?.hasSameContent(as: document) == true, "an edited file does not read back")
    }
}
