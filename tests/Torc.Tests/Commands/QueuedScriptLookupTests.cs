using Torc.Commands.Scripts;
using Torc.Scripts;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests the lookup of functions and scripts in transactions. Node 0 loads the code, and node 1 calls it between MULTI
/// and EXEC.
/// </summary>
public sealed class QueuedScriptLookupTests
{
    private readonly LoopCluster _cluster = new(nodes: 3);

    [Fact]
    public void A_transaction_runs_the_current_version_of_a_function()
    {
        LoadFunction(1);
        Exec("FCALL get 0").ShouldBe("*1 :1");
        LoadFunction(2);
        Exec("FCALL get 1 k", "INCR k", "FCALL get 0").ShouldBe("*3 :2 :1 :2");
        _cluster[0].Call("FUNCTION", "DELETE", "lib").ShouldBe("+OK");
        Exec("FCALL get 0", "INCR k").ShouldBe("*2 -ERR Function not found :2");
    }

    [Fact]
    public void A_transaction_finds_each_loaded_script()
    {
        Exec($"EVALSHA {LoadScript(1)} 0", $"EVALSHA {new string('0', 40)} 0", $"EVALSHA_RO {LoadScript(2)} 0")
            .ShouldBe("*3 :1 -NOSCRIPT No matching script. Please use EVAL. :2");
    }

    [Fact]
    public void Calls_after_FUNCTION_FLUSH_in_a_transaction_look_up_their_code_again()
    {
        LoadFunction(1);

        Exec("FCALL get 0", "FUNCTION FLUSH", "FCALL get 0", $"EVALSHA {LoadScript(2)} 0")
            .ShouldBe("*4 :1 +OK -ERR Function not found :2");
    }

    [Fact]
    public void A_failed_lookup_fails_the_transaction_instead_of_running_cached_code()
    {
        LoadFunction(1);
        _cluster[1].Call("FCALL", "get", "0").ShouldBe(":1");
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster.Elapse(500);

        Exec("FCALL get 0").ShouldStartWith("-UNAVAILABLE");
    }

    [Theory]
    [InlineData("cache")]
    [InlineData("transaction")]
    public void A_transaction_keeps_a_script_that_its_other_scripts_evict(string origin)
    {
        string hash = ScriptHash.Compute("return(-1)"u8);
        string first = origin == "cache" ? "PING" : "EVAL return(-1) 0";
        if (origin == "cache")
            _cluster[1].Call("EVAL", "return(-1)", "0").ShouldBe(":-1");
        IEnumerable<string> others = Enumerable.Range(0, ScriptCache.EvaluatedMax).Select(n => $"EVAL return({n}) 0");

        Exec([first, "SET k 1", .. others, $"EVALSHA {hash} 0"])[^60..].ShouldEndWith(" :-1");
    }

    [Fact]
    public void A_transaction_keeps_more_stored_scripts_than_the_cache_holds()
    {
        string[] calls =
            [.. Enumerable.Range(0, ScriptCache.StoredMax + 1).Select(n => $"EVALSHA {LoadScript(n)} 0")];

        Exec(["SET k 1", .. calls]).ShouldNotContain("NOSCRIPT");
    }

    [Fact]
    public void SCRIPT_FLUSH_in_a_transaction_removes_the_scripts_of_later_calls()
    {
        string call = $"EVALSHA {LoadScript(1)} 0";

        Exec(call, "SCRIPT FLUSH", call).ShouldBe("*3 :1 +OK -NOSCRIPT No matching script. Please use EVAL.");
    }

    private string LoadScript(int result) => _cluster[0].CallAndWait("SCRIPT", "LOAD", $"return {result}")[^40..];

    private void LoadFunction(int result)
    {
        string source = $"#!lua name=lib\nredis.register_function('get', function() return {result} end)";
        _cluster[0].Call("FUNCTION", "LOAD", "REPLACE", source).ShouldBe("$3 lib");
    }

    private string Exec(params string[] commands)
    {
        _cluster[1].Call("MULTI").ShouldBe("+OK");
        foreach (string command in commands)
            _cluster[1].CallPipelined(command).ShouldBe("+QUEUED");
        return _cluster[1].CallAndWait("EXEC");
    }
}
