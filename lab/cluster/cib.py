"""The CIB that a reference cluster starts with."""

from collections.abc import Mapping
from xml.etree.ElementTree import Element, SubElement, tostring

from lab.cluster import postgresql
from lab.cluster.database import Database
from lab.cluster.shape import SERVICE, Shape

Values = Mapping[str, object]

FENCE_DELAY = 3
"""In seconds. Of two nodes, the one whose fencing is delayed wins a fence race."""
OPERATION_TIMEOUT = "120s"
"""So long that a loaded machine fails no operation."""


def add_pairs(parent: Element, kind: str, owner: str, values: Values) -> None:
    """Adds name-value pairs to the set of that kind, which is created if `parent` has none."""
    if (pairs := parent.find(kind)) is None:
        pairs = SubElement(parent, kind, id=f"{owner}-{kind}")
    for name, value in values.items():
        SubElement(pairs, "nvpair", id=f"{owner}-{name}", name=name, value=str(value))


def add_primitive(parent: Element, name: str, agent: str, parameters: Values, *monitors: dict[str, str]) -> Element:
    """`agent` is CLASS:TYPE or CLASS:PROVIDER:TYPE."""
    standard, *provider, kind = agent.split(":")
    primitive = SubElement(parent, "primitive", {"id": name, "class": standard, "type": kind})
    if provider:
        primitive.set("provider", provider[0])
    if parameters:
        add_pairs(primitive, "instance_attributes", name, parameters)
    if monitors:
        operations = SubElement(primitive, "operations")
        for index, monitor in enumerate(monitors):
            SubElement(operations, "op", {"id": f"{name}-monitor-{index}", "name": "monitor", **monitor})
    return primitive


class Cib:
    """Power fencing, the resource `writer` and, if the shape has it, PostgreSQL. Callers may add to its sections."""

    def __init__(self, shape: Shape, is_pacemaker1: bool = False) -> None:
        self._shape = shape
        self._is_pacemaker1 = is_pacemaker1
        self.roles = ("Master", "Slave") if is_pacemaker1 else ("Promoted", "Unpromoted")
        feature_set, schema = ("3.0.14", "2.10") if is_pacemaker1 else ("3.16.1", "3.9")
        versions = {"crm_feature_set": feature_set, "validate-with": f"pacemaker-{schema}"}
        self.root = Element("cib", versions, admin_epoch="0", epoch="1", num_updates="0")
        configuration = SubElement(self.root, "configuration")
        self._options = SubElement(configuration, "crm_config")
        self.nodes = SubElement(configuration, "nodes")
        self.resources = SubElement(configuration, "resources")
        self.constraints = SubElement(configuration, "constraints")
        self._defaults = SubElement(configuration, "rsc_defaults")
        operation_defaults = SubElement(configuration, "op_defaults")
        SubElement(self.root, "status")

        # The laboratory's clusters share a few cores, whose load would make every Pacemaker throttle itself.
        self.set_properties({"dc-deadtime": "3s", "load-threshold": "10000%"})
        self.set_resource_defaults({"resource-stickiness": 100})
        add_pairs(operation_defaults, "meta_attributes", "operations", {"timeout": OPERATION_TIMEOUT})
        add_primitive(self.resources, "writer", "ocf:lab:writer", {}, {"interval": "10s"})
        if shape.postgresql:
            self._add_postgresql()

    def set_properties(self, values: Values) -> None:
        """Adds cluster properties."""
        add_pairs(self._options, "cluster_property_set", "options", values)

    def set_resource_defaults(self, values: Values) -> None:
        """Adds meta-attributes of all resources."""
        add_pairs(self._defaults, "meta_attributes", "defaults", values)

    def add_fence_device(self, node: int, **parameters: object) -> None:
        """Adds the outlet of the power switch that a node is plugged into."""
        name = self._shape.name(node)
        add_primitive(self.resources, f"fence-{name}", "stonith:fence_lab", {"pcmk_host_list": name, **parameters})

    def add_fence_devices(self, survivor: int) -> None:
        """Adds a device for each node. Of two nodes, `survivor` wins a fence race."""
        for node in self._shape.members:
            is_delayed = self._shape.nodes == 2 and node == survivor
            self.add_fence_device(node, pcmk_delay_base=FENCE_DELAY if is_delayed else 0)

    def add_promotable_clone(self, name: str, meta: Values) -> Element:
        """Adds one that has no primitive yet."""
        clone = SubElement(self.resources, "master" if self._is_pacemaker1 else "clone", id=name)
        add_pairs(clone, "meta_attributes", name, meta if self._is_pacemaker1 else {"promotable": "true", **meta})
        return clone

    def add_promotable(
        self, database: Database, agent: str, parameters: Values, intervals: tuple[int, int], meta: Values
    ) -> None:
        """`intervals` are those of the monitors of the promoted role and of the other, in seconds."""
        clone = self.add_promotable_clone(database.clone, meta)
        roles = zip(self.roles, intervals, strict=True)
        monitors = [{"interval": f"{seconds}s", "role": role} for role, seconds in roles]
        add_primitive(clone, database.resource, agent, parameters, *monitors)

    def _add_postgresql(self) -> None:
        """The resources and constraints that PAF's manual asks for."""
        database = postgresql.PostgreSQL(self._shape)
        parameters = {"bindir": postgresql.PROGRAMS, "pgdata": postgresql.DATA, "pghost": postgresql.SOCKETS}
        self.add_promotable(database, "ocf:heartbeat:pgsqlms", parameters, (15, 16), {"notify": "true"})
        self.add_address(database.clone)

    def add_address(self, clone: str) -> None:
        """Adds the virtual address of the primary of `clone`."""
        parameters = {"ip": self._shape.address(SERVICE), "cidr_netmask": 24, "nic": "eth0"}
        add_primitive(self.resources, postgresql.ADDRESS, "ocf:heartbeat:IPaddr2", parameters, {"interval": "15s"})
        colocation = {"rsc": postgresql.ADDRESS, "with-rsc": clone, "with-rsc-role": self.roles[0]}
        SubElement(self.constraints, "rsc_colocation", colocation, id="address-on-primary", score="INFINITY")
        # The address outlives the demotion, so that the standbys receive the primary's last WAL.
        for first, then in (("promote", "start"), ("demote", "stop")):
            order = {"first": clone, "first-action": first, "then": postgresql.ADDRESS, "then-action": then}
            SubElement(self.constraints, "rsc_order", order, id=f"{first}-then-{then}", symmetrical="false")

    def __str__(self) -> str:
        return tostring(self.root, encoding="unicode")
