"""What `bench/sick-node` is made of.

    command   the command line, the clients and the verdict
    faults    a cluster of three nodes, and the faults of its last node
"""
