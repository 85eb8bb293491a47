/// The file systems of a host.
enum Boot {
    /// The directories that survive a boot, relative to both the host's root and its disk.
    static let persistentDirectories = [
        "etc/corosync", "var/log", "var/lib/corosync", "var/lib/pacemaker", "var/lib/ringbridge",
    ]

    /// Creates namespaces in which `system` runs with the given host name, disk and shared directory.
    static func start(_ system: Laboratory.System, name: String, disk: String, shared: String) throws(LaboratoryError)
        -> Namespaces
    {
        let fixed = [name, system.root ?? "/", system.prefix ?? "", disk, shared, "\(system.layers.count)"]
        return try Namespaces(setup: script, arguments: fixed + system.layers + system.binds)
    }

    private static let script = #"""
        name=$1 system=$2 prefix=$3 disk=$4 shared=$5 layers=("${@:7:$6}") binds=("${@:7+$6}")
        persistent=(\#(persistentDirectories.joined(separator: " ")))
        umask 022

        # The root is assembled on top of /sys, where it cannot hide a directory that is still needed.
        mount -n -t tmpfs -o mode=755 staging /sys
        cd /sys
        mkdir lower upper work root
        mount -n --bind "$system" lower
        mount -n -t overlay -o lowerdir=lower,upperdir=upper,workdir=work root root
        cd root
        # Copied, because overlayfs refuses a layer that lies inside another one, as any directory lies inside this machine's root.
        for layer in "${layers[@]}"; do cp -R --remove-destination "$layer/." .; done

        mkdir -p proc sys dev run tmp mnt "${persistent[@]}"
        mount -n -t proc proc proc
        echo "$name" > proc/sys/kernel/hostname
        [ ! -d proc/sys/net/ipv6 ] || echo 0 > proc/sys/net/ipv6/conf/default/accept_dad
        # A Pacemaker that learns of its own fencing reboots the machine: through sysrq, or else with reboot(2), which only ends the PID
        # namespace. The only kernel settings that stay writable are those of the host's own network.
        [ ! -e proc/sysrq-trigger ] || mount -n --bind /dev/null proc/sysrq-trigger
        mount -n --bind proc/sys/net proc/sys/net
        mount -n --rbind proc/sys proc/sys
        mount -n -o remount,bind,ro proc/sys
        mount -n -t sysfs -o ro sysfs sys

        # No watchdog and no disks.
        mount -n -t tmpfs -o mode=755 dev dev
        cp -a /dev/{full,null,random,urandom,zero} dev
        ln -s /proc/self/fd dev/fd
        ln -s fd/0 dev/stdin
        ln -s fd/1 dev/stdout
        ln -s fd/2 dev/stderr
        mount -n -t tmpfs -o mode=755 run run
        mount -n -t tmpfs tmp tmp
        mkdir -m 1777 dev/shm run/lock

        for directory in "${persistent[@]}"; do mount -n --bind "$disk/$directory" "$directory"; done
        mount -n --bind "$shared" mnt
        for path in "${binds[@]}"; do
            if [ ! -d "$path" ] && [ ! -e ".$path" ]; then install -D /dev/null ".$path"; fi
            mount -n --rbind -o X-mount.mkdir "$path" ".$path"
        done
        [ -z "$prefix" ] || mount -n --bind -o ro,X-mount.mkdir "$prefix" ".$prefix"

        # What the packages and their units would create. The ID of Pacemaker's user differs between systems.
        mkdir -p run/{corosync,corosync-qdevice,corosync-qnetd,crm,resource-agents} var/log/{cluster,corosync,pacemaker} \
            var/lib/pacemaker/{blackbox,cib,cores,pengine}
        while IFS=: read -r user _ uid gid _; do
            [ "$user" != hacluster ] || chown -hR "$uid:$gid" run/crm var/log/pacemaker var/lib/pacemaker
        done < etc/passwd

        # Whoever enters the mount namespace gets the topmost mount on / as the root directory.
        mount -n --move . /
        """#
}
