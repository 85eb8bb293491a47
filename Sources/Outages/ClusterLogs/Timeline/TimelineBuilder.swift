/// Puts streams on one clock: first the year, then the zone, then the offsets that shared rings show.
struct TimelineBuilder {
    /// A host's lines that have a zone, or those that lack one. Each can be wrong without the other.
    private struct Clock {
        let host: Int
        let isZoned: Bool
        var events: [LogEvent] = []
        var first = Int64.max
        var last = Int64.min
        var comparison = ClockComparison.Clock()

        mutating func add(_ event: LogEvent?, at time: Int64, isCoarse: Bool) {
            first = min(first, time)
            last = max(last, time)
            guard let event else { return }
            events.append(event)
            if isCoarse { comparison.isCoarse = true }
        }
    }

    private let streams: [LogStream]
    private let packageLogs: [LogStream]
    private let store: LineStore
    private let isUndated: Bool
    private let horizon: Int64
    private let homes: [String: LogCollector.Home]
    private let settings: LogReader
    private let hosts: [HostGrouping.Host]
    private let names: [String]
    private let nodeOfAddress: [String: UInt32]
    /// The time of the last line that has a year, in seconds.
    private let latestDate: Int?
    private let lines: LineCounts
    private var remarks: [String]
    private var skipped: [String]
    private let captures: [FoundCapture]
    private var assumedYears: Set<Int> = []
    private var zoneOfHost: [Int: LogZone] = [:]
    /// How the streams compare with the other files of their host.
    private var matchOfStream: [Int: ZoneComparison.Match] = [:]
    /// The events that were skipped as outside the period, by a guess that proved wrong.
    private var wronglySkipped = 0

    init(_ collector: LogCollector, settings: LogReader) {
        let nodelist = settings.nodelist(Set(collector.homes.values.compactMap(\.configuration)).sorted())
        let (streams, grouping) = HostGrouping.choose(from: collector, nodelist: nodelist)
        self.streams = streams
        store = collector.store
        isUndated = streams.contains(where: \.isUndated)
        packageLogs = collector.streams.filter { $0.isOfPackages && !$0.isOfCluster && !$0.entries.isEmpty }
        horizon = collector.horizon
        homes = collector.homes
        hosts = grouping.hosts
        names = grouping.names
        self.settings = settings
        lines = collector.counts
        let addresses = grouping.hosts.flatMap { host in
            host.identity.addresses.compactMap { address in host.node.map { (address, $0) } }
        }
        nodeOfAddress = Dictionary(addresses) { first, _ in first }
        latestDate = streams.filter(\.last.hasYear).map {
            Int($0.last.wallClock(firstYear: 0) / Timestamp.second)
        }.max()
        captures = collector.captures
        skipped = []
        let used = Set(grouping.hosts.flatMap(\.streams))
        let unused = streams.enumerated().filter { !used.contains($0.offset) && !$0.element.entries.isEmpty }
        if let first = unused.first?.element, !first.isOfCluster {
            skipped.append(
                "logs of hosts without a line of the cluster were not used (\(unused.count)), such as "
                    + "\(first.place.name); if that is a node, give --log NODE=PATH"
            )
        }
        if let other = store.logs.first(where: { [isUndated] in $0.isUndated != isUndated }) {
            skipped.append(
                "logs with and without times cannot be merged, so \(other.place.name) was not used; analyse it alone"
            )
        }
        if grouping.omittedStreams > 0 {
            skipped.append(
                "logs of hosts beyond the first \(HostGrouping.limit) were not used (\(grouping.omittedStreams))"
            )
        }
        remarks = collector.remarks.all + skipped
        skipped = collector.remarks.skipped + skipped
        if store.isIncomplete {
            remarks.append(
                "beyond \(settings.limits.quotedBytes >> 20) MiB, not every line was kept for quoting; "
                    + "to see all lines around a finding, give --log-since and --log-until"
            )
        }
    }

    mutating func build() throws(LogError) -> ClusterLog {
        guard !hosts.isEmpty else {
            guard captures.isEmpty else { return completed(ClusterLog()) }
            let remedy = "pass a corosync.conf with --config, and a key with --key"
            throw LogError((["the input has no log lines"] + remarks.prefix(3) + [remedy]).joined(separator: "; "))
        }
        for node in settings.zoneOfNode.keys.sorted() where !hosts.indices.contains(where: { isCalled($0, node) }) {
            throw LogError("--log-zone names \(node), but the logs are of \(names.joined(separator: ", "))")
        }
        var clocks: [Clock] = []
        for host in hosts.indices { clocks += self.clocks(of: host) }
        findRings(in: &clocks)
        var offsets = ClockComparison.offsets(of: clocks.map(\.comparison))
        if findSplits(in: &clocks, offsets) { offsets = ClockComparison.offsets(of: clocks.map(\.comparison)) }
        if findFailures(in: &clocks, offsets) { offsets = ClockComparison.offsets(of: clocks.map(\.comparison)) }
        if !isUndated { remark(on: clocks, offsets) }
        remarkOnNodeIDs()

        var log = ClusterLog(
            hosts: hosts.indices.map { LogHost(name: names[$0], node: hosts[$0].node, first: .max, last: .min) }
        )
        let since = settings.since ?? .min
        let until = settings.until ?? .max
        for (index, offset) in offsets.enumerated() {
            let host = clocks[index].host
            log.hosts[host].first = min(
                log.hosts[host].first,
                max(since, Timestamp.clamped(clocks[index].first - offset.ahead))
            )
            log.hosts[host].last = max(
                log.hosts[host].last,
                min(until, Timestamp.clamped(clocks[index].last - offset.ahead))
            )
            for var event in clocks[index].events {
                event.time = Timestamp.clamped(event.time - offset.ahead)
                if event.time >= since, event.time <= until { log.events.append(event) }
            }
            log.hosts[host].hasSystemdLines = hosts[host].streams.contains { streams[$0].hasSystemdLines }
            log.hosts[host].hasRingLines = hosts[host].streams.contains { streams[$0].hasRingLines }
            log.hosts[host].hasManagerLines = hosts[host].streams.contains { streams[$0].hasManagerLines }
            log.hosts[host].hasProxmoxLines = hosts[host].streams.contains { streams[$0].hasProxmoxLines }
            log.hosts[host].isNodeAssumed = hosts[host].isNodeAssumed
            log.hosts[host].clock = offset.group
            log.hosts[host].correction = offset.ahead
            clocks[index].events = []
        }
        log.hosts.removeAll { $0.first > $0.last }
        guard !log.hosts.isEmpty else {
            let fact = "the logs have no line between --log-since and --log-until, which are in UTC"
            guard !captures.isEmpty else { throw LogError(fact) }
            skipped.append(fact)
            return completed(ClusterLog())
        }
        // The sort is stable, so lines of one file with the same time keep their order.
        log.events.sort { $0.time < $1.time }
        log.files = Set(log.events.map(\.file)).sorted()
        log.events = Duplicates.removed(from: log.events)
        Renumbering(log)?.apply(to: &log)
        for stream in packageLogs {
            log.packages += packages(in: stream).filter { $0.time >= since && $0.time <= until }
        }
        log.packages.sort { $0.time < $1.time }
        log.text = LogText(datedLines(clocks, offsets), in: since...max(since, until))
        log.isUndated = isUndated
        log.lines = lines
        log.droppedEvents = streams.reduce(wronglySkipped) { $0 + $1.droppedEntries }
        return completed(log)
    }

    /// Adds what was found besides the logs.
    private func completed(_ bare: consuming ClusterLog) -> ClusterLog {
        var log = bare
        for (home, text) in homes.compactMapValues(\.configuration).sorted(by: { $0.key < $1.key }) {
            let residents = hosts.indices.filter { hosts[$0].homes.contains(home) }
            log.configurations.append(
                (residents.count == 1 ? names[residents[0]] : homes[home]?.hostName ?? home, text)
            )
        }
        log.remarks = remarks
        log.skipped = skipped
        log.captures = captures
        return log
    }

    /// Puts the text of each file on the clock of its host. The lines of a host that is no node, such as a switch on a
    /// central syslog server, get the clock of a node in the same file or directory.
    private mutating func datedLines(_ clocks: [Clock], _ offsets: [ClockComparison.Offset]) -> [DatedLines] {
        struct Writer: Hashable {
            let place: FilePlace
            let section: Int
            let name: String?
        }
        var ownerOfWriter: [Writer: (host: Int, stream: Int)] = [:]
        var hostOfPlace: [FilePlace: Int] = [:]
        var hostsOfHome: [String: [Int]] = [:]
        for (index, host) in hosts.enumerated() {
            for (position, stream) in zip(host.streams, host.streams.map { streams[$0] }) {
                let writer = Writer(place: stream.place, section: stream.section, name: stream.hostName)
                ownerOfWriter[writer] = (index, position)
                hostOfPlace[stream.place] = index
            }
            for home in host.homes { hostsOfHome[home, default: []].append(index) }
        }
        let hostOfName = Dictionary(names.indices.map { (HostGrouping.key(names[$0]), $0) }) { first, _ in first }
        var result: [DatedLines] = []
        for lines in store.logs where lines.isUndated == isUndated {
            let owner = ownerOfWriter[Writer(place: lines.place, section: lines.section, name: lines.hostName)]
            let labelled = lines.place.label.flatMap { label in hosts.indices.first { isCalled($0, label) } }
            let named = owner?.host ?? labelled ?? lines.hostName.flatMap { hostOfName[HostGrouping.key($0)] }
            let resident = hostsOfHome[lines.place.home].flatMap { $0.count == 1 ? $0.first : nil }
            guard let host = named ?? hostOfPlace[lines.place] ?? resident else { continue }

            let stream = owner.map { streams[$0.stream] } ?? LogStream(lines)
            let match = owner.flatMap { matchOfStream[$0.stream] }
            let isZoned = lines.last.offset != nil || match?.isFixed == true
            let own = clocks.indices.filter { clocks[$0].host == host }
            let clock = own.first { clocks[$0].isZoned == isZoned } ?? own[0]
            let ahead = (match?.ahead ?? 0) + offsets[clock].ahead
            var stamps = [lines.first] + lines.passages.map(\.time) + [lines.last]
            if stream.isNewestFirst { stamps = Timestamp.recountingYears(stamps.reversed()) }
            var times = times(of: stamps, firstYear: firstYear(of: stream), in: zoneOfHost[host] ?? .utc)
            if stream.isNewestFirst { times.reverse() }
            times = times.map { $0 - ahead }
            result.append(
                DatedLines(
                    lines: lines,
                    host: named == nil ? lines.hostName ?? names[host] : names[host],
                    times: Array(times.dropFirst().dropLast()),
                    period: min(times[0], times[times.count - 1])...max(times[0], times[times.count - 1]),
                    isNewestFirst: stream.isNewestFirst
                )
            )
        }
        return result
    }

    /// A package log names no host, so it belongs to the one that the user gave, or to the only one in its directory.
    private mutating func packages(in stream: LogStream) -> [LogEvent] {
        let name = stream.place.label ?? homes[stream.place.home]?.hostName
        let owners = hosts.indices.filter { host in
            name.map { isCalled(host, $0) } ?? (hosts.count == 1 || hosts[host].homes.contains(stream.place.home))
        }
        guard owners.count == 1, let host = owners.first else {
            remarks.append("\(stream.place.name) was not used, because its node is unknown; give --log NODE=PATH")
            return []
        }
        let zone = zoneOfHost[host] ?? zone(of: host) ?? .utc
        zoneOfHost[host] = zone
        let times = times(of: stream.entries.map(\.time), firstYear: firstYear(of: stream), in: zone)
        return zip(stream.entries, times).map { event($0, of: stream, host: host, at: $1) }
    }

    private func isCalled(_ host: Int, _ name: String) -> Bool {
        HostGrouping.key(name) == HostGrouping.key(names[host])
            || hosts[host].node.map { HostGrouping.key(name) == "node \($0)" } ?? false
    }

    /// The zone of a host's local times: from the user, or from its sosreport.
    private mutating func zone(of host: Int) -> LogZone? {
        let given = settings.zoneOfNode.sorted { $0.key < $1.key }.first { isCalled(host, $0.key) }
        if let zone = given?.value ?? settings.zone { return zone }
        for home in hosts[host].homes.sorted().compactMap({ homes[$0] }) {
            if let zone = home.zoneName.flatMap({ LogZone($0) })
                ?? LogZone(localDate: home.localDate ?? "", utcDate: home.utcDate ?? "")
            {
                remarks.append("local times of \(names[host]) were read as \(zone.name), the time zone in its report")
                return zone
            }
            if let name = home.zoneName {
                remarks.append(
                    "the time zone of \(names[host]), \(name), is not in /usr/share/zoneinfo; install tzdata, "
                        + "or give --log-zone"
                )
            }
        }
        // The journal's JSON and many exports are in UTC wherever the host is, so only a non-zero offset reveals the
        // zone.
        let offsets = Set(hosts[host].streams.compactMap { streams[$0].last.offset }).subtracting([0])
        guard offsets.count == 1, let zone = offsets.first.map(LogZone.init(offset:)) else { return nil }
        remarks.append("local times of \(names[host]) were read as \(zone.name), the offset in its other lines")
        return zone
    }

    /// The year of the first line of a stream that has none. Its last line is not after the file's modification, and
    /// since files get copied, not long after the logs that have a year either.
    private mutating func firstYear(of stream: LogStream) -> Int {
        guard !stream.last.hasYear else { return stream.last.year }
        if let year = settings.year { return year - stream.last.year }
        // Reproducible archives have no real modification times.
        let modified = stream.modified > 86400 * 366 ? min(stream.modified, settings.now) : settings.now
        let bound = min(modified + 2 * 86400, latestDate.map { $0 + 183 * 86400 } ?? .max)
        var year = CivilDate.year(ofSecond: bound)
        if stream.last.wallClock(firstYear: year - stream.last.year) / Timestamp.second > bound { year -= 1 }
        assumedYears.insert(year)
        return year - stream.last.year
    }

    private mutating func clocks(of host: Int) -> [Clock] {
        let zone = hosts[host].streams.contains { streams[$0].last.offset == nil } ? self.zone(of: host) : nil
        zoneOfHost[host] = zone
        var zoned = Clock(host: host, isZoned: true)
        var local = Clock(host: host, isZoned: false)
        zoned.comparison.isZoneKnown = true
        local.comparison.isZoneKnown = zone != nil
        var zones = ZoneComparison()
        // Lines with an offset are the reference for those without.
        let own = hosts[host].streams
        var files: [(index: Int, times: [Int64], match: ZoneComparison.Match?)] = []
        for index in own.filter({ streams[$0].last.offset != nil }) + own.filter({ streams[$0].last.offset == nil }) {
            let stream = streams[index]
            let stamps = [stream.first] + stream.entries.map(\.time) + [stream.last]
            let times = self.times(of: stamps, firstYear: firstYear(of: stream), in: zone ?? .utc)
            let match = zones.process(
                zip(stream.entries, times.dropFirst()).map { ($0.text, $1) },
                isFixed: stream.last.offset != nil
            )
            files.append((index, times, match))
        }
        // A file that shares no message, as a rotated one, is in the zone of the other files without an offset.
        let matches = Set(files.compactMap(\.match).filter(\.isFixed))
        for file in files {
            let stream = streams[file.index]
            let stamps = [stream.first] + stream.entries.map(\.time) + [stream.last]
            let match = file.match ?? (stream.last.offset == nil && matches.count == 1 ? matches.first : nil)
            matchOfStream[file.index] = match
            let ahead = match?.ahead ?? 0
            let times = file.times.map { Timestamp.clamped($0 - ahead) }
            if ahead != 0 {
                remarks.append(
                    "\(stream.place.name) is \(ClockComparison.describe(ahead)) the other logs of \(names[host]), "
                        + "by the messages in both; its times were corrected"
                )
            }
            for (position, (stamp, time)) in zip(stamps, times).enumerated() {
                let entry = stream.entries.indices.contains(position - 1) ? stream.entries[position - 1] : nil
                let event = entry.map { self.event($0, of: stream, host: host, at: time) }
                // A file that was matched with one that has an offset is on that file's clock.
                if stamp.offset != nil || match?.isFixed == true {
                    zoned.add(event, at: time, isCoarse: !stamp.hasFraction)
                } else {
                    local.add(event, at: time, isCoarse: !stamp.hasFraction)
                }
            }
            if let guess = LogPeriod(settings)?.guess(stream.first), abs(guess - times[0]) >= horizon {
                wronglySkipped += stream.skippedEntries
            }
            if let line = stream.firstKeptLine {
                let limit = settings.limits.keptBytes >> 20
                remarks.append(
                    "\(stream.place.name): events before line \(line) were dropped at the limit of \(limit) MiB; "
                        + "cut the file to see them"
                )
            }
        }
        return [zoned, local].filter { $0.first <= $0.last }
    }

    private func times(of stamps: [Timestamp], firstYear: Int, in zone: LogZone) -> [Int64] {
        var times: [Int64] = []
        for stamp in stamps {
            let wallClock = stamp.wallClock(firstYear: firstYear)
            let time = stamp.offset.map { wallClock - Int64($0) * Timestamp.second }
            times.append(Timestamp.clamped(time ?? zone.time(ofWallClock: wallClock, after: times.last)))
        }
        return times
    }

    private func event(_ entry: LogStream.Entry, of stream: LogStream, host: Int, at time: Int64) -> LogEvent {
        var event = LogEvent(
            time: time,
            host: names[host],
            node: hosts[host].node,
            file: stream.place.name,
            line: entry.line,
            text: entry.text,
            kind: resolved(entry)
        )
        event.section = stream.section
        event.level = entry.level
        event.count = entry.count
        return event
    }

    /// corosync 2 names the representative by its address.
    private func resolved(_ entry: LogStream.Entry) -> LogEvent.Kind {
        guard case .membership(nil, let sequence, let joined, let left) = entry.kind else { return entry.kind }
        let node = LoggedRing(message: entry.text)?.address.flatMap { nodeOfAddress[$0] }
        return .membership(representative: node, sequence: sequence, joined: joined, left: left)
    }

    /// Records when each clock saw each ring. A ring id is useless if it denotes two rings: if a host logged it twice,
    /// after its ring id file was lost, or if two hosts with the same node id logged it, as in two clusters.
    private func findRings(in clocks: inout [Clock]) {
        var ambiguous: Set<ClockComparison.Landmark> = []
        var witnesses: [LoggedRing: [UInt32: Int]] = [:]
        for index in clocks.indices {
            let host = clocks[index].host
            for event in clocks[index].events {
                guard case .membership(let representative, let sequence, _, _) = event.kind,
                    let ring = representative.map({ LoggedRing(representative: $0, sequence: sequence) })
                        ?? LoggedRing(message: event.text)
                else { continue }
                let earlier =
                    clocks[index].comparison.sightings.updateValue(event.time, forKey: .ring(ring)) ?? event.time
                let witness = event.node.flatMap { witnesses[ring, default: [:]].updateValue(host, forKey: $0) } ?? host
                if abs(earlier - event.time) > ClockComparison.tolerance(isCoarse: true) || witness != host {
                    ambiguous.insert(.ring(ring))
                }
            }
        }
        for index in clocks.indices {
            clocks[index].comparison.sightings = clocks[index].comparison.sightings.filter {
                !ambiguous.contains($0.key)
            }
        }
    }

    /// Connects clocks that share no ring by the moment at which their hosts lost each other, as in logs that were
    /// rotated before a split. Returns whether it connected any.
    private func findSplits(in clocks: inout [Clock], _ offsets: [ClockComparison.Offset]) -> Bool {
        var groups = offsets.map(\.group)
        guard Set(groups).count > 1 else { return false }
        let losses = clocks.map { PeerLosses($0.events) }
        var hasConnected = false
        for one in clocks.indices {
            for other in clocks.indices[..<one] where groups[one] != groups[other] {
                guard let node = hosts[clocks[one].host].node, let peer = hosts[clocks[other].host].node,
                    let (here, there) = losses[one].split(from: peer, whichLost: node, in: losses[other])
                        ?? losses[one].end(of: node, in: losses[other])
                        ?? losses[other].end(of: peer, in: losses[one]).map({ ($0.1, $0.0) })
                else { continue }
                clocks[one].comparison.sightings[.split(one, other)] = here
                clocks[other].comparison.sightings[.split(one, other)] = there
                let absorbed = groups[one]
                let absorbing = groups[other]
                groups = groups.map { $0 == absorbed ? absorbing : $0 }
                hasConnected = true
            }
        }
        return hasConnected
    }

    /// Connects the remaining clocks by an operation that failed just once, and that both its node and the DC logged.
    private func findFailures(in clocks: inout [Clock], _ offsets: [ClockComparison.Offset]) -> Bool {
        guard Set(offsets.map(\.group)).count > 1 else { return false }
        var sightings: [ClockComparison.Landmark: [Int: ClosedRange<Int64>]] = [:]
        for (index, clock) in clocks.enumerated() {
            for event in clock.events {
                guard case .pacemaker(.result(let operation)) = event.kind, operation.outcome != .succeeded,
                    let node = operation.node
                else { continue }
                let failure = ClockComparison.Landmark.failure(
                    resource: operation.resource,
                    operation.action,
                    node: node
                )
                let known = sightings[failure]?[index] ?? event.time...event.time
                sightings[failure, default: [:]][index] =
                    min(known.lowerBound, event.time)...max(known.upperBound, event.time)
            }
        }
        let tolerance = ClockComparison.tolerance(isCoarse: true)
        let shared = sightings.filter { _, times in
            Set(times.keys.map { offsets[$0].group }).count > 1
                && times.values.allSatisfy { $0.upperBound - $0.lowerBound <= tolerance }
                && times.values.allSatisfy { one in
                    times.values.allSatisfy { PeerLosses.mayBeOffset(one.upperBound - $0.upperBound) }
                }
        }
        for (failure, times) in shared {
            for (index, time) in times { clocks[index].comparison.sightings[failure] = time.upperBound }
        }
        return !shared.isEmpty
    }

    private func list(_ indices: some Sequence<Int>) -> String {
        Set(indices).sorted().map { names[$0] }.joined(separator: ", ")
    }

    private mutating func remark(on clocks: [Clock], _ offsets: [ClockComparison.Offset]) {
        let anchored = Set(clocks.indices.filter { clocks[$0].comparison.isZoneKnown }.map { offsets[$0].group })
        let assumed = clocks.indices.filter { !anchored.contains(offsets[$0].group) }.map { clocks[$0].host }
        if !assumed.isEmpty {
            remarks.append(
                "times without a zone were read as UTC for \(list(assumed)); if that is wrong, give --log-zone"
            )
        }
        if !assumedYears.isEmpty {
            let years = assumedYears.sorted().map(String.init).joined(separator: " or ")
            remarks.append("logs without a year were taken to end in \(years); if that is wrong, give --log-year")
        }
        for (clock, offset) in zip(clocks, offsets) {
            if offset.ahead != 0 {
                let subject =
                    clock.comparison.isZoneKnown
                    ? "the clock of \(names[clock.host]) is" : "local times of \(names[clock.host]) are"
                let basis = Set(clock.comparison.sightings.keys.map(\.basis)).max() ?? ""
                remarks.append(
                    "\(subject) \(ClockComparison.describe(offset.ahead)) the other logs, by \(basis); "
                        + "the times were corrected"
                )
            }
            if offset.isUnsteady {
                remarks.append(
                    "the offset of \(names[clock.host]) from the other logs varies by more than 5 s, "
                        + "so some of its times are wrong"
                )
            }
        }
        let hostsOfGroup = Dictionary(grouping: clocks.indices) { offsets[$0].group }.values.map {
            Set($0.map { clocks[$0].host })
        }
        let largest = hostsOfGroup.max { ($0.count, $1.min() ?? 0) < ($1.count, $0.min() ?? 0) } ?? []
        let apart = hosts.indices.filter { !largest.contains($0) }
        if !apart.isEmpty {
            remarks.append(
                "the clocks of \(list(apart)) were not checked: the logs share no ring with those of \(list(largest))"
            )
        }
    }

    private mutating func remarkOnNodeIDs() {
        let guessed = hosts.indices.filter { hosts[$0].isNodeAssumed }
        if !guessed.isEmpty {
            remarks.append(
                "the node ids of \(list(guessed)) were assumed to ascend with their addresses or names; "
                    + "give --config to be sure"
            )
        }
        let unknown = hosts.indices.filter { hosts[$0].node == nil }
        if !unknown.isEmpty {
            remarks.append("the logs do not show the node id of \(list(unknown)); give --config, or --log ID=PATH")
        }
    }
}
