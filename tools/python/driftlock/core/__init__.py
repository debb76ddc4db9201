"""The client's state machine. It has no I/O, thread or clock, so the simulator runs it as it is shipped.

    Core        the interface: operations and datagrams in, answers and datagrams out
    Operations  what the program has asked for, repeated until an owner answers
    Holds       the locks that are held, and their reclaims; EarlyGrants
    Router      the slot map, and a Link for each node
    Link        one node: an Opening, a Session, and an Outbox for calls without a request slot

The Go client has the same parts."""
