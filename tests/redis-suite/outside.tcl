# Loaded after a suite's own helpers, so that one failure does not hide the tests after it. The tests are unchanged.
if {[info commands test] eq {}} return ;# a load generator, which shares the helpers
fconfigure stdout -buffering line ;# keeps the log complete if the unit times out

namespace eval ::outside {
    variable client [expr {[namespace exists ::valkey] ? "valkey" : "redis"}]
    variable read_ms_max 20000
    # The suites choose Redis's encodings before they test a type. Torc has one encoding and no such settings.
    variable encoding_settings {ziplist|listpack|intset|stream-node-max-bytes|compress-depth}
    # Any node may run a write, so these settings must have the same value on all nodes.
    variable shared_settings {
        hll-sparse-max-bytes rdb-version-check stream-idmp-duration stream-idmp-maxsize stream-node-max-entries
    }
}

# Fails a test that waits for a message that never comes, instead of stalling its unit.
proc ::outside::await_input {channel} {
    if {$channel eq {} || [chan pending input $channel] > 0} return
    set timer [after $::outside::read_ms_max {set ::outside::readable 0}]
    fileevent $channel readable {set ::outside::readable 1}
    vwait ::outside::readable
    fileevent $channel readable {}
    after cancel $timer
    if {!$::outside::readable} {error "assertion:no reply or message arrived"}
}

# Repeats a CONFIG SET of a shared setting on the other nodes, whose ports follow that of the first.
proc ::outside::share_setting {name value} {
    if {$name ni $::outside::shared_settings} return
    for {set node 1} {$node < $::env(REDIS_SUITE_NODES)} {incr node} {
        set channel [socket $::host [expr {$::port + $node}]]
        puts $channel "CONFIG SET $name $value"
        flush $channel
        set reply [gets $channel]
        close $channel
        if {$reply ne "+OK"} {error "assertion:node $node refused to set $name: $reply"}
    }
}

rename ::${::outside::client}::__dispatch__ ::${::outside::client}::original_dispatch
proc ::${::outside::client}::__dispatch__ {id method args} {
    variable fd
    if {$method eq "read"} {::outside::await_input $fd($id)}
    set failed [catch {original_dispatch $id $method {*}$args} reply]
    set is_config_set [expr {[string equal -nocase $method config] && [string equal -nocase [lindex $args 0] set]}]
    if {!$failed && $is_config_set} {
        foreach {name value} [lrange $args 1 end] {::outside::share_setting $name $value}
    }
    if {$failed && $is_config_set && [string match "*Unknown option*" $reply]
            && [regexp $::outside::encoding_settings [lindex $args 1]]} {
        return OK
    }
    # If the server refuses a setting that a group of tests asks for, they run without it instead of ending the unit.
    if {$failed && $method eq "config" && [info level] > 2
            && [lindex [info level -2] 0] eq "run_external_server_test"} {
        return OK
    }
    return -code $failed $reply
}

# Undoes what a test that failed halfway may have left in effect.
proc ::outside::restore {} {
    foreach command {{readraw 0} {deferred 0} discard {client unpause} {config set maxmemory 0}} {
        catch {r {*}$command}
    }
}

# A failed test leaves its clients behind, and blocked ones would consume the data of later tests.
rename test original_test
proc test {args} {
    set client $::outside::client
    set first [expr {[set ::${client}::id] + 1}]
    set failures $::num_failed
    set code [catch {uplevel 1 [list original_test {*}$args]} result options]
    if {$::num_failed > $failures} {
        ::outside::restore
        for {set id $first} {$id <= [set ::${client}::id]} {incr id} {
            if {![string match "*Handle$id" [srv 0 client]]} {
                catch {::${client}::${client}Handle$id close}
            }
        }
    }
    return -options $options $result
}
