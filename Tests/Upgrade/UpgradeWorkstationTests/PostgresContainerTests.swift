import DaemonQueries
import Reporting
import Testing
import UpgradeAgent

@testable import ModelClusters
@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// A server in a container is not examined, so `plan` passes only if its sort order cannot change.
@Suite struct PostgresContainerTests {
    private static let server = "<primitive id='db' class='ocf' provider='heartbeat' type='pgsql'/>"

    private func findings(_ resources: String, isPatchRun: Bool, accepted: Waivers = []) throws -> [Finding] {
        let cib = try CIBElement("<cib><configuration><resources>\(resources)</resources></configuration></cib>")
        var survey = CollationSurvey(site: ModelCluster(size: 2), accepted: accepted, failover: "") { _ in true }
        for container in PostgresContainer.all(in: cib, with: ConfiguredResource.all(in: cib, on: "node1")) {
            survey.examine(container, keepsImages: isPatchRun)
        }
        return survey.findings
    }

    /// The ways to run `image` with `path` of the host.
    private func resources(_ image: String, mounting path: String) -> [String] {
        let storage = "<storage><storage-mapping id='m' source-dir='\(path)' target-dir='/mnt'/></storage>"
        return [
            "<bundle id='box'><podman image='shop\(image)'/>\(storage)\(Self.server)</bundle>",
            "<bundle id='box'><docker image='postgres\(image)' options='-v \(path):/mnt:ro'/></bundle>",
            """
            <primitive id='box' class='ocf' provider='heartbeat' type='podman'><instance_attributes id='a'>
            <nvpair id='i' name='image' value='postgres\(image)'/>
            <nvpair id='o' name='run_opts' value='--mount=type=bind,src=\(path),dst=/mnt'/>
            </instance_attributes></primitive>
            """,
        ]
    }

    @Test(arguments: [":15", "@sha256:0a1b"], [false, true])
    func onlyAnImageThatStaysPasses(image: String, isPatchRun: Bool) throws {
        for path in ["/var/lib/pgsql", "/lib/modules", "/usr/lib/ocf", "/usr/local/etc"] {
            for resource in resources(image, mounting: path) {
                let found = try findings(resource, isPatchRun: isPatchRun)
                #expect(found.map(\.severity) == [isPatchRun || image != ":15" ? .notice : .critical], "\(resource)")
                #expect(found.allSatisfy { $0.summary.hasPrefix("not checked") })
            }
        }
    }

    @Test(arguments: ["/", "/usr", "/usr/lib/", "/lib64", "/usr/lib/locale", "/lib/x86_64-linux-gnu/libc.so.6"])
    func theLibrariesOfTheHostNeedAWaiver(path: String) throws {
        for resource in resources("@sha256:0a1b", mounting: path) {
            #expect(try findings(resource, isPatchRun: true).map(\.severity) == [.critical], "\(resource)")
            let waived = try findings(resource, isPatchRun: true, accepted: Waivers([Waiver(.collation, of: "box")]))
            #expect(waived.map(\.severity) == [.warning])
        }
    }

    @Test func anotherContainerPaysNothing() throws {
        #expect(try findings("<bundle id='box'><podman image='nginx'/></bundle>", isPatchRun: false).isEmpty)
    }
}
