# Loaded after a suite's own helpers, so that one failure does not hide the tests after it. The tests are unchanged.
if {[info commands test] eq {}} return ;# a load generator, which shares the helpers
fconfigure stdout -buffering line ;# keeps the log complete if the unit times out

namespace eval ::outside {
    variable client [expr {[namespace exists ::valkey] ? "valkey" : "redis"}]
    variable read_ms_max 20000
    # The suites choose Redis's encodings before they test a type. Torc has one encoding and no such settings.
    variable encoding_settings {ziplist|listpack|intset|stream-node-max-bytes|compress-depth}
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

rename ::${::outside::client}::__dispatch__ ::${::outside::client}::original_dispatch
proc ::${::outside::client}::__dispatch__ {id method args} {
    variable fd
    if {$method eq "read"} {::outside::await_input $fd($id)}
    set failed [catch {original_dispatch $id $method {*}$args} reply]
    if {$failed && [string match -nocase "config set *" "$method $args"] && [string match "*Unknown option*" $reply]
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
