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

    private string LoadScript(int result) => _cluster[0].Call("SCRIPT", "LOAD", $"return {result}")[^40..];

    private void LoadFunction(int result)
    {
        string source = $"#!lua name=lib\nredis.register_function('get', function() return {result} end)";
        _cluster[0].Call("FUNCTION", "LOAD", "REPLACE", source).ShouldBe("$3 lib");
    }

    private string Exec(params string[] commands)
    {
        _cluster[1].CallPipelined(["MULTI", .. commands]).ShouldEndWith("+QUEUED");
        return _cluster[1].Call("EXEC");
    }
}
