"""The `steady` scenario: loads whose data soon goes away, and whether a cluster levels off under them.

    scenario  the options, and which runs take place side by side
    runs      one load on one cluster in one condition
    catalog   the loads
    traffic   sends a load at a fixed rate; jobs.js does so for BullMQ
    events    the delay of `expired` events
    samples   what is recorded every few seconds
    growth    estimates growth from samples that move in a sawtooth
    figures   the limits, and the tables that compare the runs with them
    plots     SVG images of the samples
"""
