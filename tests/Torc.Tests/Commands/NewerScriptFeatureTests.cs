using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Script features that Redis 8 or Valkey 9 have.</summary>
public sealed class NewerScriptFeatureTests
{
    private const string MarkArrays = "cjson.decode_array_with_array_mt(true) ";
    private readonly LoopCluster _cluster = new(3);

    [Theory]
    [InlineData("local function f(a, ...) return {arg.n, arg[1], arg[3]} end return f(6, 7, nil, 8)", "*3 :3 :7 :8")]
    [InlineData("local function f(...) return function() return arg.n end end return f()()", ":0")]
    [InlineData("local arg = 1 local function f(...) return type(arg), ... end return (f(7))", "$3 nil")]
    [InlineData("local function f(...) local arg = 5 return arg end return f(7)", ":5")]
    [InlineData("return server.call('ping')", "+PONG")]
    [InlineData("return redis.call('wait', 5, 0)", ":2")]
    [InlineData(MarkArrays + "return cjson.encode(cjson.decode('[[],{},[1]]'))", "$11 [[],{},[1]]")]
    public void A_script_returns_the_expected_reply(string script, string reply) => _cluster[0].Call("EVAL", script, "0").ShouldBe(reply);

    [Fact]
    public void Marking_arrays_does_not_affect_the_next_script()
    {
        _cluster[0].Call("EVAL", MarkArrays + "return 1", "0").ShouldBe(":1");
        _cluster[0].Call("EVAL", "return cjson.encode(cjson.decode('[]'))", "0").ShouldBe("$2 {}");
    }

    [Theory]
    [InlineData("RPUSH k x", "'blpop', 'k', 0", "*2 $1 k $1 x")]
    [InlineData("RPUSH k x", "'brpoplpush', 'k', 'to', 0", "$1 x")]
    [InlineData("RPUSH k x", "'blmove', 'k', 'to', 'left', 'left', 0", "$1 x")]
    [InlineData("ZADD k 1 x", "'bzpopmin', 'k', 0", "*3 $1 k $1 x $1 1")]
    public void A_blocking_pop_in_a_script_does_not_wait(string fill, string call, string reply)
    {
        _cluster[1].CallPipelined(fill).ShouldBe(":1");

        _cluster[0].Call("EVAL", $"return redis.call({call})", "0").ShouldBe(reply);
        _cluster[0].Call("EVAL", $"return redis.call({call})", "0").ShouldBe("$-1");
    }

    [Fact]
    public void A_library_can_register_functions_through_the_server_object()
    {
        const string register = "#!lua name=lib\nserver.register_function";
        _cluster[0].Call("FUNCTION", "LOAD", register + "()").ShouldEndWith("arguments to server.register_function");
        _cluster[0].Call("FUNCTION", "LOAD", register + "('f', function() return server.call('ping') end)");

        _cluster[1].Call("FCALL", "f", "0").ShouldBe("+PONG");
    }

    [Fact]
    public void Every_node_shows_a_loaded_script()
    {
        string hash = _cluster[0].Call("SCRIPT", "LOAD", "return 1").Split(' ')[1];

        _cluster[0].Call("SCRIPT", "SHOW", hash).ShouldBe("$8 return 1");
        _cluster[1].Call("SCRIPT", "SHOW", hash.ToUpperInvariant()).ShouldBe("$8 return 1");
        _cluster[1].Call("SCRIPT", "SHOW", "unknown").ShouldStartWith("-NOSCRIPT");
    }
}
