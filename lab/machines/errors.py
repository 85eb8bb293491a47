"""The ways in which a run ends early, besides the harness's LaboratoryError."""


class SetupError(Exception):
    """The host or the command line does not allow a run. The message names the remedy."""


class StepError(Exception):
    """A command failed in a guest, or the cluster did not reach a state in time."""
