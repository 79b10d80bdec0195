using System.Text;
using Torc.Commands.Scripts;
using Torc.Scripts;

namespace Torc.Tests.Commands;

public sealed class ScriptCacheTests
{
    private readonly ScriptCache _cache = new();

    [Fact]
    public void The_cache_keeps_as_many_scripts_from_EVAL_as_earlier_releases()
    {
        CompiledScript[] scripts = [.. Enumerable.Range(0, 2_000).Select(Compile)];

        Array.ForEach(scripts, _cache.AddEvaluated);

        scripts.Count(script => _cache.TryFind(script.Hash, out _)).ShouldBe(scripts.Length);
    }

    [Fact]
    public void A_script_from_EVAL_is_found_while_another_thread_loads_it()
    {
        CompiledScript? current = Compile(0);
        _cache.AddEvaluated(current);
        long lookups = 0, misses = 0;
        var reader = new Thread(() =>
        {
            while (Volatile.Read(ref current) is { } script)
            {
                misses += _cache.TryFind(script.Hash, out _) ? 0 : 1;
                Volatile.Write(ref lookups, lookups + 1);
            }
        });
        reader.Start();

        foreach (CompiledScript script in Enumerable.Range(1, 300).Select(Compile))
        {
            _cache.AddEvaluated(script);
            Volatile.Write(ref current, script);
            long before = Volatile.Read(ref lookups);
            SpinWait.SpinUntil(() => Volatile.Read(ref lookups) > before + 1);
            _cache.AddStored(script);
        }
        Volatile.Write(ref current, null);
        reader.Join();

        misses.ShouldBe(0);
    }

    private static CompiledScript Compile(int result)
    {
        CompiledScript.TryCompile(Encoding.ASCII.GetBytes($"return {result}"), out CompiledScript? script, out _);
        return script.ShouldNotBeNull();
    }
}
