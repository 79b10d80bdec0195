using BenchmarkDotNet.Attributes;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Benchmarks.Parts;

/// <summary>Measures running a Lua script whose Redis calls get immediate, canned replies.</summary>
public class ScriptBenchmarks
{
    private readonly ScriptMachine _machine = new(new ScriptLimits());
    private readonly CommandBuffer _command = new();
    private CompiledScript _callGet = null!;
    private CompiledScript _compute = null!;

    [GlobalSetup]
    public void Compile()
    {
        _command.Add("key"u8);
        _callGet = Compile("return redis.call('GET', KEYS[1])"u8);
        _compute = Compile("local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(15)"u8);
    }

    [GlobalCleanup]
    public void Free() => _machine.Dispose();

    /// <summary>Runs a script with a single command, which shows the overhead of EVALSHA.</summary>
    [Benchmark]
    public int CallGet() => Run(_callGet);

    /// <summary>Runs a script that makes about 2,000 Lua function calls.</summary>
    [Benchmark]
    public int Compute() => Run(_compute);

    private static CompiledScript Compile(ReadOnlySpan<byte> source) =>
        CompiledScript.TryCompile(source, out CompiledScript? script, out string? error) ? script : throw new InvalidOperationException(error);

    private int Run(CompiledScript script)
    {
        ScriptStep step = _machine.Start(script, new ScriptArguments(_command, 0, 1));
        while (step == ScriptStep.CallsCommand)
            step = _machine.Resume("$5\r\nvalue\r\n"u8);
        return _machine.Reply.Length;
    }
}
