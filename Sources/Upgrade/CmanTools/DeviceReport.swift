/// What a node's kernel is asked about its block devices.
package struct DeviceQuery: Codable, Sendable, Equatable {
    /// Asks which of the devices have the token of `StorageChange.writeProof`.
    package struct Search: Codable, Sendable, Equatable {
        package enum Place: Codable, Sendable, Equatable {
            /// On the node that has written it.
            case mounts([String])
            /// In bytes, as that node has reported them.
            case offsets([UInt64])
        }

        package var token: String
        package var place: Place

        package init(_ token: String, place: Place) {
            self.token = token
            self.place = place
        }

        fileprivate var subjects: [String] {
            switch place {
            case .mounts(let mounts): ["token:\(token)"] + mounts.map { "mount:\($0)" }
            case .offsets(let offsets): ["token:\(token)"] + offsets.map { "offset:\($0)" }
            }
        }
    }

    /// Each is a UUID, or else a device.
    package var fileSystems: [String] = []
    package var volumeGroups: [String] = []
    package var includesGFS2 = false
    package var includesMappings = false
    package var identifiesDisks = false
    package var search: Search?

    package init() {}

    package var isEmpty: Bool { self == DeviceQuery() }

    package var command: ShellCommand {
        var subjects = fileSystems + volumeGroups.map { "group:\($0)" }
        subjects += (includesGFS2 ? ["gfs2"] : []) + (includesMappings ? ["mappings"] : [])
        subjects += (identifiesDisks ? ["identity"] : []) + (search?.subjects ?? [])
        return ShellCommand(python: EmbeddedFiles.devices_py, ["list"] + subjects, text: "the probe of the devices")
    }
}

/// The answer to a `DeviceQuery`.
package struct DeviceReport: Codable, Sendable, Equatable {
    package struct Device: Codable, Sendable, Equatable {
        package var path: String
        /// The UUID or device of the query. For GFS2, it is the lock table.
        package var name: String
        /// Whether the kernel has a mount of it, or a program such as fsck has claimed it.
        package var isBusy: Bool

        package init(_ path: String, name: String, isBusy: Bool) {
            self.path = path
            self.name = name
            self.isBusy = isBusy
        }
    }

    /// A physical volume of LVM, according to its label.
    package struct Volume: Codable, Sendable, Equatable {
        package var path: String
        package var id: String
        package var group: String
        package var groupID: String
        /// Whether LVM's devices file lacks it.
        package var isHidden: Bool

        /// Whether `device` is a logical volume of its group.
        package func mayHave(_ device: String) -> Bool {
            let directory = "/dev/mapper/"
            return device.hasPrefix(directory)
                && ServiceStorage.Volume(group: group, name: nil).isMapped(
                    as: String(device.dropFirst(directory.count))
                )
        }
    }

    package var fileSystems: [Device] = []
    package var volumes: [Volume] = []
    package var gfs2: [Device] = []
    /// The lock tables in /sys/fs/gfs2.
    package var mountedTables: [String] = []
    /// The writable devices of the device mapper.
    package var mappings: [String] = []
    /// By path, as far as the disks have any.
    package var wwids: [String: Set<String>] = [:]
    /// The devices of a driver such as PowerPath. The other devices with the same content are their paths.
    package var multipaths: Set<String> = []
    /// By path, a digest of the blocks that an unmount or a change of LVM's metadata writes, if they can be read.
    package var contents: [String: String] = [:]
    /// By path, the offsets at which the query's search has found its token.
    package var tokens: [String: [UInt64]] = [:]
    /// By path, the resource of each device that DRBD's configuration has.
    package var replicas: [String: String] = [:]

    package init() {}

    /// Nil unless every line is understood, and the last one has arrived: a missing line would mean a free device.
    package init?(_ output: String) {
        let rows = CmanOutput.rows(output)
        guard rows.last == ["end"] else { return nil }
        for row in rows.dropLast() {
            switch (row.first, row.count) {
            case ("mount", 2): mountedTables.append(row[1])
            case ("mapping", 2): mappings.append(row[1])
            case ("wwid", 3): wwids[row[1], default: []].insert(row[2])
            case ("multipath", 2): multipaths.insert(row[1])
            case ("content", 3): contents[row[1]] = row[2]
            case ("replica", 3): replicas[row[1]] = row[2]
            case ("token", 3):
                guard let offset = UInt64(row[2]) else { return nil }
                tokens[row[1], default: []].append(offset)
            case ("device", 4): fileSystems.append(Device(row[2], name: row[3], isBusy: row[1] != "free"))
            case ("table", 4): gfs2.append(Device(row[2], name: row[3], isBusy: row[1] != "free"))
            case ("volume", 6):
                volumes.append(
                    Volume(path: row[2], id: row[3], group: row[4], groupID: row[5], isHidden: row[1] != "visible")
                )
            default: return nil
            }
        }
    }
}
