using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Search.Json;
using Torc.Search.Json.Patterns;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Documents;

/// <summary>Tests numbers, regular expressions, limits and concurrent updates of JSON documents.</summary>
public sealed class JsonLimitTests
{
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void Concurrent_updates_through_all_nodes_are_each_applied_once()
    {
        _cluster[0].Ask("JSON.SET", "k", "$", "{\"n\":0,\"all\":[]}").Text.ShouldBe("OK");
        var replies = new StringBuilder();
        for (int round = 0; round < 60; round++)
        {
            replies.Append(' ').Append(_cluster[round % 3].Send("JSON.NUMINCRBY", "k", "n", "1"));
            replies.Append(' ').Append(_cluster[round % 3].Send("JSON.ARRAPPEND", "k", "all", $"{round}"));
            _cluster.RunOnce();
        }
        _cluster.Elapse(500);
        replies.AppendJoin(' ', "", _cluster[0].TakeOutput(), _cluster[1].TakeOutput(), _cluster[2].TakeOutput());

        Regex.Matches(replies.ToString(), @"\$\d (\d+)")
            .Select(static match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture))
            .Order().ShouldBe(Enumerable.Range(1, 60));
        _cluster.Kill(_cluster[0].ReplicasOf("k")[0]);
        _cluster.Elapse(3_000);
        _cluster[_cluster[0].ReplicasOf("k")[1]].Ask("JSON.RESP", "k", "all").Items.Skip(1)
            .Select(static item => (int)item.Integer).Order().ShouldBe(Enumerable.Range(0, 60));
    }

    [Fact]
    public void A_large_document_can_be_updated_renamed_and_dumped()
    {
        string numbers = string.Join(',', Enumerable.Range(0, 20_000));
        _cluster[0].Ask("JSON.SET", "k", "$", $"[{numbers}]").Text.ShouldBe("OK");
        _cluster[1].CallPipelined("EXPIRE k 100", "MULTI", "JSON.ARRAPPEND k . 7", "PERSIST k", "RENAME k moved", "EXEC").ShouldEndWith("*3 :20001 :1 +OK");
        _cluster[2].CopyByDump("moved", "restored");
        _cluster[0].Ask("JSON.GET", "restored").Text.ShouldBe($"[{numbers},7]");

        _cluster[1].Ask("JSON.SET", "restored", "$[*]", $"\"{new string('x', 1_000)}\"").Text
            .ShouldStartWith("ERR the change is over the limit");
        _cluster[2].Ask("JSON.GET", "restored", "[0]").Text.ShouldBe("0");
    }

    [Fact]
    public void Nesting_depth_is_limited_for_every_way_of_adding_a_value()
    {
        LoopNode node = _cluster[0];
        node.Ask("JSON.SET", "k", "$", Nested(100_000)).Text.ShouldStartWith("ERR recursion limit exceeded");
        node.Ask("JSON.SET", "k", "$", Nested(128)).Text.ShouldBe("OK");
        node.Ask("JSON.ARRAPPEND", "k", ".", Nested(127)).Integer.ShouldBe(2);
        node.Ask("JSON.ARRAPPEND", "k", ".", Nested(128)).Text.ShouldStartWith("ERR recursion limit exceeded");
        node.Ask("JSON.SET", "k", "$[1][0]", Nested(127)).Text.ShouldStartWith("ERR recursion limit exceeded");

        static string Nested(int depth) => new string('[', depth) + new string(']', depth);
    }

    [Theory]
    [InlineData("$", "..*", 12, "", "ERR the command is over the limit")]
    [InlineData("$", "[0,0,0,0]", 20, "", "ERR the command is over the limit")]
    [InlineData("$", "..[?(@", 8, ")]", "ERR the command is over the limit")]
    [InlineData("$", "[?(@", 40, ")]", "ERR the path is over the limit")]
    [InlineData("$[?", "length(", 400, ")", "ERR the path is over the limit")]
    [InlineData("$[?", "!", 4_000, "", "ERR the path is over the limit")]
    [InlineData("$", ".a", 3_000, "", "ERR the path is over the limit")]
    [InlineData("$..[?(@=~'((x{100}){100}){100}')]", "", 0, "", "ERR the regular expression is over the limit")]
    [InlineData("$..[?(@=~'(x?){2000}y')]", "", 0, "", "ERR the command is over the limit")]
    [InlineData("$..[?(@=~'(x+)+y')]", "", 0, "", "[]")]
    public void The_cost_of_evaluating_a_path_is_bounded(string start, string step, int times, string close, string reply)
    {
        _cluster[0].Ask("JSON.SET", "k", "$", $"{new string('[', 100)}\"{new string('x', 10_000)}\"{new string(']', 100)}").Text.ShouldBe("OK");
        _cluster[0].Ask(
            "JSON.GET", "k", start + string.Concat(Enumerable.Repeat(step, times).Concat(Enumerable.Repeat(close, times))))
            .Text.ShouldStartWith(reply);
    }

    [Fact]
    public void Random_text_either_parses_as_a_path_or_is_rejected_cleanly()
    {
        var random = new SeededRandom(1);
        using var tree = new JsonTree("{\"a\":[1,\"x\",{\"a\":1e300}]}"u8, new JsonLimits());
        int paths = 0;
        for (int round = 0; round < 4_000; round++)
        {
            string path = random.Pick("$", "$[", "$['", "$..[?(@", "a") + string.Concat(Enumerable.Range(0, random.Below(6)).Select(_ => random.Pick(
                ".", "..", "a", "[", "]", "]", ")]", "*", "'", "\"", "\\", "\\u", "\\ud800", "00", "1",
                "-", ":", ",", "9", "99999999999999999999", "==", "=~", "@", "$", " ", "\0", "é",
                "?", "\n", "length(", "count(@", "match(@,", ")")));
            try
            {
                DocumentPath.Parse(Encoding.UTF8.GetBytes(path)).Find(tree).ShouldAllBe(value => value < tree.Count);
                paths++;
            }
            catch (JsonRefusalException refusal)
            {
                refusal.Message.ShouldMatch("^ERR invalid (path|regular expression) ");
            }
        }
        paths.ShouldBeGreaterThan(200);
    }

    [Fact]
    public void Pattern_matching_agrees_with_dotnet_Regex()
    {
        var random = new SeededRandom(2);
        for (int round = 0; round < 400; round++)
        {
            string source = random.Pick("", "(?i)", "^") + RandomPattern(2) + random.Pick("", "$");
            var pattern = new TextPattern(source, RegexMode.Operator, new JsonLimits());
            var reference = new Regex(source);
            foreach (string text in Enumerable.Range(0, 8).Select(_ => string.Concat(
                Enumerable.Range(0, random.Below(6)).Select(_ => random.Pick("a", "b", "B", "1", " ", "é")))))
                pattern.IsMatch(Encoding.UTF8.GetBytes(text), new JsonLimits()).ShouldBe(reference.IsMatch(text), $"'{source}' in '{text}'");
        }
        foreach (string wrong in new[] { "(", "a)", "[a", "*a", "a{2", "a{3,1}", "[b-a]", "\\", "\\q", "(?=a)" })
            Should.Throw<JsonRefusalException>(() => PatternParser.Parse(wrong, RegexMode.Operator), wrong);

        string RandomPattern(int depth) => string.Concat(Enumerable.Range(0, 1 + random.Below(3)).Select(_ =>
            (depth > 0 && random.Chance(0.3)
                ? $"({RandomPattern(depth - 1)}|{RandomPattern(depth - 1)})"
                : random.Pick("a", "b", ".", "É", "[a-b1]", "[^a]", @"\d", @"\W", @"(\bb)"))
            + random.Pick("", "", "*", "+", "?", "{2}", "{1,2}", "*?")));
    }

    [Fact]
    public void Every_double_round_trips_without_becoming_an_integer()
    {
        var random = new SeededRandom(3);
        using var text = new ByteWriter();
        for (int round = 0; round < 20_000; round++)
        {
            double number = round % 2 == 0 ? BitConverter.UInt64BitsToDouble(random.Next()) : random.Between(-999, 999) * Math.Pow(10, random.Between(-9, 20));
            text.Clear();
            new JsonNumber(null, number = double.IsFinite(number) ? number : 0).Write(text);
            JsonNumber.Of(text.Written).ShouldBe(new JsonNumber(null, number));
            text.Written.Contains((byte)'e').ShouldBe(number != 0 && Math.Abs(number) is < 1e-5 or >= 1e16, Encoding.ASCII.GetString(text.Written));
        }
    }

    [Fact]
    public void An_older_cluster_level_refuses_JSON_documents_and_suggestions()
    {
        LoopNode node = new LoopCluster(1, levelMax: ClusterLevel.AtomicUpdates)[0];
        node.Ask("JSON.SET", "k", "$", "1").Text.ShouldContain("level");
        node.Ask("FT.SUGADD", "k", "a", "1").Text.ShouldContain("level");
    }
}
