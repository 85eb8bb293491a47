import BridgeDecisions
import BridgeStandby
import Bridging
import Glibc
import LinuxRuntime
import Logging
import Reporting
import Synchronization

/// Keeps the fencing records across a restart (docs/reference/formats.md).
final class FencingFile: Sendable {
    typealias Memory = FencingMachine.Memory

    private struct Content: Codable {
        var legacy: [Entry]
        var totem: [Entry]
        var unseen: [UInt32]?
    }

    private struct Entry: Codable {
        var id: UInt32
        var standing: FencingMachine.Record.Standing
    }

    private let path: String
    private let logger: Logger
    private let unwritten = Mutex<Memory?>(nil)
    private let writing = Mutex(())
    private let latestFailure = Mutex<String?>(nil)

    /// Why the file lacks the latest records.
    var failure: String? { latestFailure.withLock { $0 } }

    init(besideState state: String, logger: Logger) {
        path = "\(state).fencing"
        self.logger = logger
    }

    /// Nil if the file is missing or damaged. That must not keep the bridge down, which would cost a side its quorum.
    func read(mustExist: Bool = false) -> Memory? {
        do {
            let content = try JSON.read(Content.self, from: try SmallFile.read(path))
            var memory = Memory(unseen: Set(content.unseen ?? []))
            for (side, entries) in [(SideID.legacy, content.legacy), (.totem, content.totem)] {
                for entry in entries { memory.records[entry.id] = .init(side: side, standing: entry.standing) }
            }
            return memory
        } catch {
            if (error as? SystemCallError)?.code != ENOENT {
                logger.error("\(path) is unreadable or damaged: fence by hand any node that is down now")
            } else if mustExist {
                logger.error("\(path) of the previous bridge is missing: fence by hand any node that is down now")
            }
            return nil
        }
    }

    /// Writes in the background, because a slow disk must not stall the proxies.
    func save(_ memory: Memory) {
        unwritten.withLock { $0 = memory }
        if (try? BackgroundThread.start { [self] in flush() }) == nil { flush() }
    }

    /// Returns when the last records that were saved are on disk.
    func flush() {
        writing.withLock { _ in
            guard let memory = unwritten.withLock({ $0.take() }) else { return }
            func entries(_ side: SideID) -> [Entry] {
                memory.records.filter { $0.value.side == side }.sorted { $0.key < $1.key }.map {
                    Entry(id: $0.key, standing: $0.value.standing)
                }
            }
            do {
                let unseen = memory.unseen.isEmpty ? nil : memory.unseen.sorted()
                let text = try JSON.line(Content(legacy: entries(.legacy), totem: entries(.totem), unseen: unseen))
                try SmallFile.replace(path, with: Array(text.utf8), isDurable: true)
                latestFailure.withLock { $0 = nil }
            } catch {
                // Outdated records could get a node fenced that has since returned and left cleanly.
                unlink(path)
                let text = "\(error); a restarted bridge will not know which nodes must be fenced"
                if failure == nil { logger.error("\(text)") }
                latestFailure.withLock { $0 = text }
            }
        }
    }
}
