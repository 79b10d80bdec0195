"""The modules of `bench/large-keys`.

    command    the command line
    trial      the state of a run, and the checks that follow every step
    steps      the failures and changes that the keys must survive
    cluster    the nodes, their state and their memory
    contents   what the two keys hold, how they are loaded, and how they are verified
    writer     the writes that continue throughout
"""
