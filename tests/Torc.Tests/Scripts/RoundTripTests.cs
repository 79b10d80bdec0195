using System.Globalization;
using System.Text;
using Torc.Base;

namespace Torc.Tests.Scripts;

/// <summary>
/// Checks that random values survive encoding and decoding by the Lua libraries. A failure prints its seed.
/// </summary>
public sealed class RoundTripTests
{
    private const string Compare = """
        local function same(a, b)
          if type(a) ~= 'table' or type(b) ~= 'table' then return a == b end
          for k, v in pairs(a) do if not same(v, b[k]) then return false end end
          for k in pairs(b) do if a[k] == nil then return false end end
          return true
        end

        """;

    private readonly ScriptPlayer _player = new((_, _) => []);

    [Theory]
    [InlineData("cjson.decode(cjson.encode(v))", false)]
    [InlineData("cmsgpack.unpack(cmsgpack.pack(v))", true)]
    public void Values_round_trip(string roundTrip, bool isExact)
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            string value = RandomValue(new SeededRandom(seed), isExact, 3);
            _player.Play($"{Compare}local v = {value} return same(v, {roundTrip})").ShouldBe(":1\\r\\n", $"seed {seed}: {value}");
        }
    }

    [Fact]
    public void Quoted_strings_round_trip()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            string text = RandomText(new SeededRandom(seed));
            _player.Play($"local v = {text} return loadstring('return ' .. string.format('%q', v))() == v").ShouldBe(":1\\r\\n", $"seed {seed}: {text}");
        }
    }

    [Fact]
    public void Structs_round_trip()
    {
        for (ulong seed = 1; seed <= 300; seed++)
        {
            var random = new SeededRandom(seed);
            var format = new StringBuilder(random.Chance(0.5) ? ">" : "<").Append(random.Chance(0.5) ? "!8" : "");
            var values = new List<string>();
            for (int count = random.Below(8); count >= 0; count--)
            {
                (string option, string value) = random.Below(7) switch
                {
                    0 => ("b", random.Between(-128, 128).ToString(CultureInfo.InvariantCulture)),
                    1 => ("H", random.Below(65536).ToString(CultureInfo.InvariantCulture)),
                    2 => ("i", random.Between(int.MinValue, int.MaxValue).ToString(CultureInfo.InvariantCulture)),
                    3 => ("i6", random.Between(-(1L << 47), 1L << 47).ToString(CultureInfo.InvariantCulture)),
                    4 => ("L", random.Between(0, 1L << 53).ToString(CultureInfo.InvariantCulture)),
                    5 => ("d", RandomNumber(random, isExact: true)),
                    _ => ("c5", "'a\\0b\\255c'"),
                };
                format.Append(option);
                values.Add(value);
            }
            string list = string.Join(", ", values), code = format.ToString();
            _player.Play($"{Compare}return same({{{list}, struct.size('{code}') + 1}}, {{struct.unpack('{code}', struct.pack('{code}', {list}))}})")
                .ShouldBe(":1\\r\\n", $"seed {seed}: {code} of {list}");
        }
    }

    private static string RandomValue(SeededRandom random, bool isExact, int depth) => random.Below(depth > 0 ? 6 : 3) switch
    {
        0 => RandomNumber(random, isExact),
        1 => RandomText(random),
        2 => random.Chance(0.5) ? "true" : "false",
        3 or 4 => $"{{{string.Join(", ", Enumerable.Range(0, random.Below(8)).Select(_ => RandomValue(random, isExact, depth - 1)))}}}",
        _ => $"{{{string.Join(", ", Enumerable.Range(0, random.Below(8))
            .Select(index => $"[{RandomText(random)} .. 'k{index}'] = {RandomValue(random, isExact, depth - 1)}"))}}}",
    };

    private static string RandomNumber(SeededRandom random, bool isExact)
    {
        double value = random.Below(3) switch
        {
            0 => random.Below(300) - 100,
            1 => random.Between(-(1L << 46), 1L << 46),
            _ => isExact ? BitConverter.UInt64BitsToDouble(random.Next()) : random.Between(-99999, 99999) / 64.0,
        };
        return double.IsFinite(value) ? value.ToString("R", CultureInfo.InvariantCulture) : "0.5";
    }

    private static string RandomText(SeededRandom random)
    {
        byte[] bytes = new byte[random.Below(random.Chance(0.1) ? 300 : 10)];
        random.Fill(bytes);
        return $"'{string.Concat(bytes.Select(b => $"\\{b:000}"))}'";
    }
}
