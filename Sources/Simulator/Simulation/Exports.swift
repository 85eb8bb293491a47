// The simulated network is a separate module, re-exported for the users of this one.
@_exported import VirtualNetworking
