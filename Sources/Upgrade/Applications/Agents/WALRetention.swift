import Reporting

/// Whether the primary keeps the WAL that a standby needs after its absence. It needs PostgreSQL 10.
extension PostgreSQL {
    private static let columns = [
        // Version 13 replaced wal_keep_segments.
        "coalesce(pg_size_bytes(current_setting('wal_keep_size', true)), "
            + "current_setting('wal_keep_segments', true)::bigint "
            + "* pg_size_bytes(current_setting('wal_segment_size')))",
        "coalesce(pg_size_bytes(current_setting('max_slot_wal_keep_size', true)), -1)",
        "(SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical' AND active AND NOT temporary)",
        "(current_setting('archive_mode') <> 'off' "
            + "AND coalesce(current_setting('restore_command', true), '') <> '')::int",
        // Bytes per second. Just after a checkpoint, its full-page images would distort that.
        "round(pg_wal_lsn_diff(pg_current_wal_lsn(), redo_lsn) "
            + "/ greatest(extract(epoch FROM now() - checkpoint_time), 60))",
    ]

    func retentionRisks(to service: ReplicatedService, ofAbsence seconds: Double, on host: ApplicationHost) throws
        -> [Finding]
    {
        let query = "\(Self.columns.joined(separator: ", ")) FROM pg_control_checkpoint()"
        let values = try select(query, columns: Self.columns.count, on: host).first?.compactMap { Int64($0) }
        guard let values, values.count == Self.columns.count else { throw QueryFailure.unreadable("psql") }
        let slotLimit = values[1]
        let hasSlots = values[2] >= service.copies.count - 1
        let hasArchive = values[3] == 1
        guard !hasArchive, !hasSlots || slotLimit >= 0 else { return [] }
        let keptMiB = max(values[0], hasSlots ? slotLimit : 0) >> 20
        let neededMiB = Int64(Double(max(values[4], 0)) * seconds / Double(1 << 20)) + 1
        guard keptMiB < neededMiB else { return [] }
        let summary =
            "\(service.resource) keeps \(keptMiB) MiB of WAL for a standby, and at its present rate writes about "
            + "\(neededMiB) MiB in \(Int(seconds / 60)) minutes, so a standby may need a new base backup"
        let remedy = "raise wal_keep_size (wal_keep_segments before PostgreSQL 13) on all nodes, and reload"
        return [.warn(nil, summary, remedy: remedy)]
    }
}
