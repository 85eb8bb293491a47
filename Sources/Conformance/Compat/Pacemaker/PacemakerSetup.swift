/// The CIB and the agents of the cases with Pacemaker. The agents report through the nodes' shared directory, so
/// that a run need not take Pacemaker's word for where the resource runs or who was fenced.
enum PacemakerSetup {
    static let logFile = "/var/log/pacemaker/pacemaker.log"
    static let resource = "marker"

    /// The file that exists while the resource runs on a host.
    static func marker(of host: String) -> String { "runs-on-\(host)" }

    /// The file with which a fence agent asks for a power-off. The agent succeeds once the file is gone.
    static func fenceRequest(for target: String, by executor: String) -> String { "fence-\(target)-by-\(executor)" }

    /// The command that installs the agents on a node, and the CIB unless the node has one.
    static func installation(of build: Build, cib: String) -> [String] {
        let script = """
            put() { printf '%s\\n' "$1" | install -D -m 755 /dev/stdin "$2"; }
            for prefix in /usr /usr/local "$0"; do
                put "$1" "$prefix/lib/ocf/resource.d/ringbridge/\(resource)"
                put "$2" "$prefix/sbin/fence_compat"
            done
            cib=/var/lib/pacemaker/cib/cib.xml
            [ -e $cib ] || printf '%s\\n' "$3" | install -m 600 -o hacluster -g haclient /dev/stdin $cib
            """
        return ["sh", "-ec", script, build.kind == .prefix ? build.location : "/usr", resourceAgent, fenceAgent, cib]
    }

    /// The first node's CIB is the newer one, and keeps that node from waiting 20 s for a DC.
    static func cib(schema: String, isFirst: Bool) -> String {
        // Clusters share the CPUs, whose load would make Pacemaker throttle itself.
        var options = [("load-threshold", "10000%"), ("startup-fencing", "false")]
        if isFirst { options.append(("dc-deadtime", "2s")) }
        let devices = [(target: 1, executor: 2), (target: 2, executor: 1)]
        return """
            <cib validate-with="\(schema)" admin_epoch="0" epoch="\(isFirst ? 10 : 1)" num_updates="0"><configuration>
            <crm_config><cluster_property_set id="cib-bootstrap-options">
            \(options.map { #"<nvpair id="\#($0.0)" name="\#($0.0)" value="\#($0.1)"/>"# }.joined())
            </cluster_property_set></crm_config>
            <nodes/>
            <resources>
            <primitive id="\(resource)" class="ocf" provider="ringbridge" type="\(resource)">
            <meta_attributes id="meta"><nvpair id="sticky" name="resource-stickiness" value="100"/></meta_attributes>
            </primitive>
            \(devices.map { device(for: $0.target) }.joined())
            </resources>
            <constraints>\(devices.map(confinement).joined())</constraints>
            </configuration><status/></cib>
            """
    }

    private static func device(for target: Int) -> String {
        """
        <primitive id="fence\(target)" class="stonith" type="fence_compat"><instance_attributes id="device\(target)">
        <nvpair id="hosts\(target)" name="pcmk_host_list" value="node\(target)"/>
        </instance_attributes></primitive>
        """
    }

    private static func confinement(ofDeviceFor target: Int, to executor: Int) -> String {
        """
        <rsc_location id="place\(target)" rsc="fence\(target)"><rule id="rule\(target)" score="-INFINITY">
        <expression id="others\(target)" attribute="#uname" operation="ne" value="node\(executor)"/>
        </rule></rsc_location>
        """
    }

    private static let resourceAgent = """
        #!/bin/bash
        marker=/mnt/\(marker(of: "$HOSTNAME"))
        case $1 in
            start) : > "$marker" ;;
            stop) rm -f "$marker" ;;
            monitor) [ -e "$marker" ] || exit 7 ;;
            meta-data) echo '<resource-agent name="\(resource)"><version>1.0</version><parameters/></resource-agent>' ;;
            *) exit 3 ;;
        esac
        """

    private static let fenceAgent = """
        #!/bin/bash
        while IFS== read -r key value; do
            case $key in
                action) action=$value ;;
                port | nodename) target=$value ;;
            esac
        done
        case $action in
            metadata)
                echo '<resource-agent name="fence_compat"><parameters><parameter name="port"/></parameters>'
                echo '<actions><action name="off"/><action name="reboot"/></actions></resource-agent>' ;;
            off | reboot)
                request=/mnt/\(fenceRequest(for: "$target", by: "$HOSTNAME"))
                : > "$request"
                while [ -e "$request" ]; do sleep 0.2; done ;;
        esac
        """
}
