"""How the cost of each command grows with its value, beside Redis; `scenario` is where to begin reading.

    cases.txt  the values and the commands, which GrowthTests shares
    catalog    reads that file, and turns its lines into commands
    scenario   the options, the servers and the measurement
    results    the figures, the rule that they must meet, and their table
"""
