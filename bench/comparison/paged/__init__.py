"""The `paged` scenario: random reads and writes of elements, with more data than memory.

    scenario   the options, and the order of loading, rounds and the restart
    catalog    the loads: how each type is filled, read and written
    clients    the load generator
    kvrocks    Kvrocks, the server that Torc is compared with
    results    what is measured, and the tables
"""
