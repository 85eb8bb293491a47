// The model of the CIB is a separate module, re-exported for the users of this one.
@_exported import PacemakerConfiguration
