"""Draws the requirements that the faults break, so that their author cannot pick the easy ones.

The pools are the MUSTs of docs/protocol/requirements.md that a capture can refute even if it has missed packets
(model-labelled). They and the seed were fixed before any fault was written.
"""

from random import Random

SEED = 137
COUNT = 20
"""Of each pool."""
KERNEL_CMAN = """
    CMAN-1.1-1 CMAN-1.2-1 CMAN-1.2-2 CMAN-1.3-1 CMAN-1.3-2 CMAN-1.3-3 CMAN-1.4-1 CMAN-1.4-2 CMAN-1.5-1 CMAN-1.5-2
    CMAN-1.5-3 CMAN-1.6-1 CMAN-1.7-1 CMAN-2.1-1 CMAN-2.2-1 CMAN-2.2-2 CMAN-2.2-3 CMAN-2.4-1 CMAN-2.4-2 CMAN-2.4-4
    CMAN-2.4-6 CMAN-2.4-7 CMAN-3.1-1 CMAN-3.1-3 CMAN-3.2-1 CMAN-3.2-2 CMAN-3.3-1 CMAN-3.4-1 CMAN-3.4-2 CMAN-3.4-3
    CMAN-4.1-1 CMAN-4.1-2 CMAN-4.1-3 CMAN-4.1-4 CMAN-4.1-5 CMAN-4.2-1 CMAN-4.2-2 CMAN-4.3-1 CMAN-4.4-1 CMAN-4.5-1
    CMAN-4.5-2 CMAN-4.6-1 CMAN-4.6-2 CMAN-4.6-3 CMAN-4.7-1 CMAN-4.7-2 CMAN-4.8-1 CMAN-4.8-2 CMAN-4.8-3 CMAN-4.9-1
    CMAN-4.9-2 CMAN-4.9-3 CMAN-4.9-6 CMAN-4.9-7 CMAN-4.9-8 CMAN-4.11-1 CMAN-4.12-1 CMAN-4.13-1 CMAN-4.13-2
    CMAN-4.15-1 CMAN-5.1-1 CMAN-5.1-2 CMAN-5.1-3 CMAN-5.2-1 CMAN-5.4-1 CMAN-5.4-2 CMAN-5.4-3 CMAN-5.4-4 CMAN-5.4-5
    CMAN-5.4-6 CMAN-5.5-1 CMAN-5.6-1 CMAN-5.6-2 CMAN-5.6-3 CMAN-5.6-4 CMAN-5.6-5 CMAN-5.7-1 CMAN-5.8-1 CMAN-5.8-2
    CMAN-5.9-1 CMAN-5.9-2 CMAN-5.10-1 CMAN-5.10-2 CMAN-5.11-2 CMAN-6-1 CMAN-6-2 CMAN-6-4 CMAN-7-1 CMAN-8.1-1
    CMAN-8.1-2 CMAN-8.1-3 CMAN-8.3-1 CMAN-8.4-1
"""
TOTEM = """
    TOTEM-0-1 TOTEM-0-2 TOTEM-0-3 TOTEM-1.1-1 TOTEM-1.1-2 TOTEM-1.3-1 TOTEM-2.1-1 TOTEM-2.2-1 TOTEM-2.3-1 TOTEM-2.4-1
    TOTEM-3-1 TOTEM-3-2 TOTEM-3-3 TOTEM-4.1-1 TOTEM-4.1-2 TOTEM-4.2-1 TOTEM-4.2-2 TOTEM-4.3-1 TOTEM-4.4-1 TOTEM-4.5-1
    TOTEM-4.6-1 TOTEM-4.8-2 TOTEM-4.8-3 TOTEM-5.1-1 TOTEM-5.2-1 TOTEM-5.3-2 TOTEM-6.1-1 TOTEM-6.1-2 TOTEM-6.3-1
    TOTEM-6.3-2 TOTEM-6.4-1 SRP-2-1 SRP-2-2 SRP-3-3 SRP-4-1 SRP-5.1-1 SRP-5.1-2 SRP-5.3-1 SRP-5.4-1 SRP-6-1 SRP-7-1
    SVC-7.0-1 SVC-7.1-1 SVC-7.1-3 SVC-7.2-1 SVC-7.2-2 SVC-7.2-4 SVC-7.2-5 SVC-7.3-1 SVC-7.3-2 SVC-7.4-1 SVC-7.5-1
    SVC-7.6-1 SVC-7.7-1 SVC-7.7-2 AIS-3-1 AIS-3-2 AIS-4-1 AIS-4-2 AIS-4-3 AIS-4-5 AIS-4-6 AIS-5-1
"""


def drawn() -> list[str]:
    """The requirements that need a fault."""
    random = Random(SEED)
    pools = KERNEL_CMAN.split(), TOTEM.split()
    return [each for pool in pools for each in random.sample(pool, len(pool))[:COUNT]]
