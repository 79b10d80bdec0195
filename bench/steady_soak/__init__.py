"""What `bench/steady-soak` is made of. Its loads and samples are those of `comparison.steady`.

    command   the command line and the verdict
    soak      the schedule of failures, and the checks after each
    ledger    keys whose expected state is known
    audit     compares the ledger with what a node returns
    levels    whether memory and disk usage level off
"""
