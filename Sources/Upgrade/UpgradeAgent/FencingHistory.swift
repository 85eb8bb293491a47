import CLinuxNet
import DaemonQueries

/// Reads when Pacemaker has fenced the nodes.
public enum FencingHistory {
    /// From the XML of crm_mon. Before Pacemaker 2.0.3, the result is in `state`.
    static func latest(in status: CIBElement) -> [String: Double] {
        let events = status.descendants("fence_event").compactMap { event -> (String, Double)? in
            guard event["status"] ?? event["state"] == "success", event["action"] != "on", let node = event["target"],
                let time = event["completed"].flatMap(seconds)
            else { return nil }
            return (node, time)
        }
        return Dictionary(events, uniquingKeysWith: max)
    }

    /// Seconds since 1970, from `2026-12-26 18:14:11.5 +01:00`, the same with `Z`, or `Sat Dec 26 18:14:11 2026` in
    /// this node's time zone.
    public static func seconds(from text: String) -> Double? {
        // strptime knows no fractions of a second.
        let zone = text.drop { $0 != "." }.dropFirst().drop { $0.isNumber }
        let whole = String(text.prefix { $0 != "." } + zone)
        var seconds: Int64 = 0
        let formats: [String] = ["%F %T %z", "%a %b %d %T %Y"]
        for format in formats where linuxnet_time_parse(whole, format, &seconds) == 0 { return Double(seconds) }
        return nil
    }
}
