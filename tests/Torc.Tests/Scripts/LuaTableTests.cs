using Torc.Base;
using Torc.Scripts.Values;

namespace Torc.Tests.Scripts;

/// <summary>Compares a Lua table with a dictionary, using random integer, fractional and string keys.</summary>
public sealed class LuaTableTests
{
    [Fact]
    public void A_table_behaves_like_a_dictionary()
    {
        for (ulong seed = 1; seed <= 50; seed++)
        {
            var random = new SeededRandom(seed);
            var table = new LuaTable(new Heap(), random.Below(10), random.Below(10));
            var model = new Dictionary<string, (LuaValue Key, double Value)>();
            for (int step = 0; step < 2000; step++)
            {
                LuaValue key = RandomKey(random);
                string name = key.IsNumber ? $"{key.Number}" : $"'{key.Object}'";
                if (random.Chance(0.3))
                {
                    table.Set(key, default);
                    model.Remove(name);
                }
                else
                {
                    table.Set(key, step);
                    model[name] = (key, step);
                }
            }
            int listed = 0;
            for (LuaValue key = default; table.Next(key, out key, out LuaValue value); listed++)
                LuaValue.RawEquals(table.Get(key), value).ShouldBeTrue();
            listed.ShouldBe(model.Count, $"seed {seed}");
            foreach ((LuaValue key, double value) in model.Values)
                table.Get(key).Number.ShouldBe(value, $"seed {seed}");
            int length = table.Length();
            (length == 0 || !table[length].IsNil).ShouldBeTrue($"seed {seed}");
            table[length + 1].IsNil.ShouldBeTrue($"seed {seed}");
        }
    }

    private static LuaValue RandomKey(SeededRandom random) => random.Below(4) switch
    {
        0 => random.Below(40) + 1,
        1 => random.Below(4000) - 2000,
        2 => random.Below(100) / 4.0,
        _ => LuaString.Constant($"k{random.Below(200)}"),
    };
}
