import Captures
import CmanWire
import WireFormat

/// Recognises TCP streams of the kernel DLM, and dissects their records. A record appears in the frame that completes
/// it.
struct DLMDissector {
    /// The state of one direction of a connection.
    private struct Stream {
        /// The generation of its records; nil before the first one.
        var generation: DLMGeneration?
        /// Whether the next byte is the first of a record.
        var isSynchronised = false
        /// The number of bytes skipped since the last record.
        var passedOver = 0
        /// The stream belongs to another protocol.
        var isForeign = false
    }

    /// A stream without a record in this many bytes does not belong to the DLM.
    private static let searchLimit = 64 << 10
    /// The message name of a packet that has DLM data but completes no record.
    static let segmentName: StaticString = "dlm.segment"

    private var connections = TCPStreams()
    private var streams: [Stream] = []

    /// Dissects the segment into `result`. Returns false if it does not belong to the DLM.
    mutating func dissect(_ payload: UnsafeRawBufferPointer, into result: Dissection) -> Bool {
        let content = result.content
        guard
            content.sourcePort == DLMGeneration.usualPort || content.destinationPort == DLMGeneration.usualPort
                || connections.follows(content) || Self.beginsWithVersion(payload),
            let arrival = connections.insert(content, payload, time: result.time)
        else { return false }
        if streams.count <= arrival.stream {
            streams.append(contentsOf: repeatElement(Stream(), count: arrival.stream + 1 - streams.count))
        }
        if let beginning = arrival.beginning {
            streams[arrival.stream] = Stream()
            streams[arrival.stream].isSynchronised = beginning == .connection
        }
        dissectRecords(of: arrival.stream, into: result)
        var hasSkipped = false
        while let gap = connections.skipGap(of: arrival.stream, time: result.time) {
            streams[arrival.stream].isSynchronised = false
            if streams[arrival.stream].generation != nil { noteGap(gap.missing, unused: gap.unused, into: result) }
            dissectRecords(of: arrival.stream, into: result)
            hasSkipped = true
        }
        // An empty segment in either direction is irrelevant to the DLM, unless it ends the wait for a gap.
        guard streams[arrival.stream].generation != nil, content.length > 0 || hasSkipped else { return false }
        result.upperProtocols.append(DLMRecord.protocolName)
        if result.carries.isEmpty {
            result.message = Self.segmentName
            result.detail.append(content.length)
            result.detail.append(" bytes")
        }
        note(arrival, isWaiting: !hasSkipped, into: result)
        return true
    }

    /// Whether a segment on a non-default port begins with a record of a generation that has a version field.
    static func beginsWithVersion(_ payload: UnsafeRawBufferPointer) -> Bool {
        guard payload.count >= DLMFraming.longestHeader, case .record(let generation, _) = DLMFraming(startOf: payload)
        else {
            return false
        }
        return generation.version != nil
    }

    /// Consumes the complete records of the stream.
    private mutating func dissectRecords(of number: Int, into result: Dissection) {
        guard !streams[number].isForeign else {
            let ready = connections.withBytes(of: number) { $0.count }
            return connections.consume(ready, of: number)
        }
        var stream = streams[number]
        let taken = connections.withBytes(of: number) { bytes in
            var offset = 0
            while offset < bytes.count {
                let rest = UnsafeRawBufferPointer(rebasing: bytes[offset...])
                var framing = Self.framing(of: rest, stream)
                if case .record(.unversioned, let length) = framing, stream.generation == nil, !stream.isSynchronised,
                    DLMFraming.hasVersion(
                        in: UnsafeRawBufferPointer(
                            rebasing: rest[..<min(rest.count, length + DLMFraming.longestHeader)]
                        )
                    )
                {
                    framing = .none
                }
                switch framing {
                case .incomplete: return offset
                case .none:
                    guard stream.generation != nil || !stream.isSynchronised else {
                        stream.isForeign = true
                        return bytes.count
                    }
                    if stream.isSynchronised {
                        result.problems.add { $0.append("no valid record follows the previous one") }
                        stream.isSynchronised = false
                    }
                    offset += 1
                    stream.passedOver += 1
                    if stream.passedOver > Self.searchLimit {
                        stream.isForeign = true
                        return bytes.count
                    }
                case .record(let generation, let length):
                    guard length <= rest.count else { return offset }
                    if stream.passedOver > 0 { Self.notePassedOver(stream.passedOver, into: result) }
                    stream.passedOver = 0
                    stream.generation = generation
                    stream.isSynchronised = true
                    Self.dissect(UnsafeRawBufferPointer(rebasing: rest[..<length]), generation, into: result)
                    offset += length
                }
            }
            return offset
        }
        streams[number] = stream
        connections.consume(taken, of: number)
    }

    private static func framing(of bytes: UnsafeRawBufferPointer, _ stream: Stream) -> DLMFraming {
        if stream.isSynchronised, let generation = stream.generation { return DLMFraming(next: bytes, in: generation) }
        return DLMFraming(startOf: bytes)
    }

    /// Adds one record to the packet's carried messages.
    static func dissect(_ bytes: UnsafeRawBufferPointer, _ generation: DLMGeneration, into result: Dissection) {
        let tree = result.tree
        let first = tree.nodes.count
        var record = DLMRecord(shapeOf: bytes, of: generation)
        tree.beginBytes(bytes)
        tree.beginProtocol(DLMRecord.protocolName, at: 0)
        var dissector = WireDissector(bytes, sink: tree)
        do throws(WireError) {
            defer { tree.endProtocol(at: dissector.offset) }
            try record.visit(&dissector)
        } catch {
            result.problems.add { $0.append(error.description) }
        }
        let name = record.kind?.name ?? "dlm.unknown"
        if record.kind == nil {
            result.problems.add {
                $0.append("unknown DLM command ")
                $0.append(record.header.command)
            }
        }
        if record.trailing.count > 0 {
            result.notes.add {
                $0.append(record.trailing.count)
                $0.append(" bytes behind the message")
            }
        }
        if case .queryReply(let reply) = record.body, reply.isShort {
            result.notes.add {
                $0.append("the list of locks lacks its end: the kernel sends 4 bytes too few for each lock")
            }
        }
        let isFirst = result.carries.isEmpty
        if isFirst { result.message = name }
        DLMSummary.append(record, isFirst: isFirst, to: &result.detail)
        result.carries.append(
            CarriedMessage(
                message: name,
                sender: record.header.nodeID,
                order: nil,
                nodes: first..<tree.nodes.count,
                contentNodes: first..<tree.nodes.count
            )
        )
    }

    // MARK: Notes

    private func note(_ arrival: TCPArrival, isWaiting: Bool, into result: Dissection) {
        if arrival.beginning == .middle {
            result.notes.add { $0.append("the capture starts in the middle of the connection") }
        }
        if arrival.isRepeated { result.notes.add { $0.append("repeats bytes of the stream") } }
        if arrival.missing > 0, isWaiting {
            result.notes.add {
                $0.append(arrival.missing)
                $0.append(
                    arrival.isRefused
                        ? " bytes before it are missing, and the reassembly buffer is full"
                        : " bytes before it are missing so far"
                )
            }
        } else if arrival.isRefused {
            result.notes.add { $0.append("the reassembly buffer is full") }
        }
        if arrival.abandonedStreams > 0 {
            result.notes.add {
                $0.append(arrival.abandonedStreams)
                $0.append(" TCP streams discarded")
            }
        }
    }

    private func noteGap(_ missing: Int, unused: Int, into result: Dissection) {
        result.notes.add {
            $0.append(missing)
            $0.append(" bytes of the stream are not recorded")
            if unused > 0 {
                $0.append(", ")
                $0.append(unused)
                $0.append(" of an incomplete record discarded")
            }
        }
    }

    private static func notePassedOver(_ count: Int, into result: Dissection) {
        result.notes.add {
            $0.append(count)
            $0.append(" bytes before the first record skipped")
        }
    }
}
