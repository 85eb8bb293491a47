// The simulated network has a module of its own; whoever imports this one has it too.
@_exported import VirtualNetworking
