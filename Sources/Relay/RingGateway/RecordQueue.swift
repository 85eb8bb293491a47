/// Records in order, with their total cost.
struct RecordQueue: Sendable {
    private var records: [GatewayRecord] = []
    private var head = 0
    private(set) var cost = 0

    var count: Int { records.count - head }

    var first: GatewayRecord? { count == 0 ? nil : self[0] }

    subscript(index: Int) -> GatewayRecord { records[head + index] }

    mutating func append(_ record: GatewayRecord) {
        records.append(record)
        cost += record.cost
    }

    mutating func replaceFirst(with record: GatewayRecord) {
        cost += record.cost - records[head].cost
        records[head] = record
    }

    mutating func removeFirst() {
        cost -= records[head].cost
        // Frees the payload now.
        records[head] = .gap(.start, lost: 0)
        head += 1
        guard head * 2 >= records.count else { return }
        records.removeFirst(head)
        head = 0
    }
}
