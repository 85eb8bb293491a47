import CmanConversion
import PacemakerPreflight

/// The text of a cluster.conf, through its parsers and its conversion.
struct ClusterConfTarget: FuzzTarget {
    func run(_ input: UnsafeRawBufferPointer) {
        let text = String(decoding: input, as: UTF8.self)
        if var document = try? ClusterConfDocument(text, file: "cluster.conf") {
            _ = HandoverSchedule(document.services, order: document.nodeNames, isBridged: true).costs
            document.removeServices(Set(document.serviceNames.prefix(1)))
            document.removeNodes(Set(document.nodeNames.prefix(1)))
            let again = try? ClusterConfDocument(document.text, file: "cluster.conf")
            precondition(again?.hasSameContent(as: document) == true, "an edited file does not read back")
        }
        guard let conversion = try? ClusterConversion(text: text, file: "cluster.conf") else { return }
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
}
