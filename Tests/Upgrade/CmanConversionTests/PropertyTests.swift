import CmanConversion
import Configuration
import EngineKit
import Testing

@Suite struct PropertyTests {
    private static let fragments = [
        "a", "a", "1", " ", "-", "-meta", "op", "'", "\"", "&", "<", "$(x)", "\n", "é", "\u{9B}",
    ]

    private static let full = Sample(
        settings: "<cman expected_votes='3'/><totem token='5000'/>",
        manager: """
            <failoverdomains><failoverdomain name='d' ordered='1'>
            <failoverdomainnode name='n1' priority='2'/></failoverdomain></failoverdomains>
            <resources><script name='s' file='/etc/init.d/s'>
            <action name='status' interval='10'/></script></resources>
            <service name='a' domain='d' max_restarts='2' restart_expire_time='1h'>
            <script ref='s'/>
            <fs name='f' device='/dev/v/f' mountpoint='/f' fstype='xfs'>
            <nfsexport name='e'>
            <nfsclient name='c' target='*'/></nfsexport></fs>
            <postgres-8 name='p' postmaster_options='-D /f'/>
            <ip address='192.0.2.1/24'/></service>
            <vm name='v' depend='service:a' exclusive='1' path='/vm'/>
            """
    )

    private func word(_ random: inout RandomSource) -> String {
        (0..<Int.random(in: 1...3, using: &random)).map { _ in Self.fragments.randomElement(using: &random)! }.joined()
    }

    private func escaped(_ text: String) -> String { text.unicodeScalars.map { "&#\($0.value);" }.joined() }

    private func checkIdentifiers(of conversion: ClusterConversion) throws {
        let elements = try CIBElements(conversion).all.filter { !["node", "resource_ref"].contains($0.name) }
        let ids = elements.compactMap { $0.attributes["id"] }
        #expect(Set(ids).count == ids.count)
        #expect(ids.allSatisfy { $0.first == "_" || $0.first?.isLetter == true })
        #expect(ids.joined().allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) })
    }

    @Test func anyNameAndPasswordStayText() throws {
        var random = RandomSource(seed: 1)
        for _ in 0..<50 {
            let names = Set((0..<6).map { _ in word(&random) }).sorted()
            let password = Sample.password + word(&random).replacing("\n", with: "\t")
            let conversion = try Sample(
                devices: "<fencedevice name='pdu' agent='fence_apc' passwd='\(escaped(password))'/>",
                manager: names.map { "<service name='\(escaped($0))'/>" }.joined()
            ).converted()
            let cib = try CIBElements(conversion)
            #expect(cib.values(of: "password") == [password])
            #expect(cib.values(of: "rgmanager-name") == names.map { "service:\($0)" })
            #expect(!conversion.report.contains(Sample.password))
            #expect(!conversion.report.unicodeScalars.contains("\u{9B}"))
            try checkIdentifiers(of: conversion)
        }
    }

    /// Gives each element in turn an attribute, and then a child, that nothing knows.
    @Test func nothingIsDroppedSilently() {
        let text = Self.full.text
        for tag in text.matches(of: /<([a-z][^ >\/]*)([^>]*?)(\/?)>/) {
            let (_, name, attributes, slash) = tag.output
            let end = slash.isEmpty ? "" : "</\(name)>"
            for extra in [" novelty='\(Sample.password)'>", "><novelty key='\(Sample.password)'/>"] {
                var changed = text
                changed.replaceSubrange(tag.range, with: "<\(name)\(attributes)\(extra)\(end)")
                let (messages, conversion) = outcome(of: changed)
                let cib = conversion?.files[.cib] ?? ""
                #expect(messages.contains("novelty") || cib.contains("novelty"), "\(name)\(extra)")
                #expect(!messages.contains(Sample.password))
            }
        }
    }

    @Test func damagedValuesAreConvertedOrRefused() throws {
        var random = RandomSource(seed: 2)
        let parts = Self.full.text.split(separator: "'").map(String.init)
        let extremes = ["", "0", "-1", "/", "-D", "2147483647", "4294967295", "99999999999999999999", "2147483647y"]
        var convertedCount = 0
        for _ in 0..<300 {
            var changed = parts
            let index = 2 * Int.random(in: 0..<parts.count / 2, using: &random) + 1
            changed[index] =
                Bool.random(using: &random) ? extremes.randomElement(using: &random)! : escaped(word(&random))
            let (messages, conversion) = outcome(of: changed.joined(separator: "'"))
            #expect(!messages.contains(Sample.password))
            guard let conversion else {
                #expect(messages.prefixMatch(of: /cluster.conf:\d+: .+; .+/) != nil, "\(messages)")
                continue
            }
            convertedCount += 1
            #expect(conversion.services.count == 2)
            try checkIdentifiers(of: conversion)
        }
        #expect((50...250).contains(convertedCount))
    }

    private func outcome(of text: String) -> (messages: String, conversion: ClusterConversion?) {
        do throws(ConfigurationError) {
            let conversion = try ClusterConversion(text: text, file: "cluster.conf")
            return (conversion.report, conversion)
        } catch {
            return (error.description, nil)
        }
    }
}
