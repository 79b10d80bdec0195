using System.Text;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;
using Torc.Search.Requests;
using Torc.Search.Words;
using Torc.Tests.Architecture;

namespace Torc.Tests.Search;

/// <summary>
/// Compares the replies of search commands with golden files. In those files, <c>&gt;</c> starts a RESP2 command,
/// <c>3&gt;</c> a RESP3 command, and <c>&lt;</c> a reply. Set TORC_REWRITE_GOLDEN=1 to regenerate the replies.
/// </summary>
public sealed class ReplyTests
{
    private SplitIndex? _index;

    [Theory]
    [InlineData("replies")]
    [InlineData("full-text")]
    [InlineData("errors")]
    [InlineData("proximity")]
    [InlineData("syntax")]
    [InlineData("languages")]
    [InlineData("vamana")]
    [InlineData("hybrid")]
    public void Replies_match_the_golden_file(string name)
    {
        string path = Path.Combine(Repository.Root, "tests", "Torc.Tests", "testdata", "search", name + ".txt");
        var conversation = new StringBuilder();
        foreach (string line in File.ReadLines(path).Where(line => !line.StartsWith('<')))
        {
            conversation.Append(line).Append('\n');
            if (line.Split("> ", 2) is ["" or "3", string command]
                && Execute(SplitIndex.Line(command), line[0] == '3' ? RespProtocol.Resp3 : RespProtocol.Resp2)
                is { } reply)
                conversation.Append("< ")
                    .Append(Regex.Replace(reply, "(?<=(_mb|_avg)\", )(\"[^\"]*\"|\\(double\\) [^,]*)", "…")
                    .Replace("\n", "\n< "))
                    .Append('\n');
        }
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1")
            File.WriteAllText(path, conversation.ToString());
        conversation.ToString().ShouldBe(File.ReadAllText(path));
    }

    [Fact]
    public void The_encoding_of_an_index_definition_is_frozen()
    {
        new SplitIndex("FT.CREATE i SCHEMA t TEXT").Definition
            .TryUpdateSynonyms(SplitIndex.Line("FT.SYNUPDATE i g A"), out IndexDefinition? definition, out _)
            .ShouldBeTrue();
        Encoding.Latin1.GetString(definition.Encode()).ShouldBe(
            "\u0001\u0004\0\0\0\u0001\0\0\0i\u0006\0\0\0SCHEMA\u0001\0\0\0t\u0004\0\0\0TEXT"
            + "\u0001\0\0\0\u0001\0\0\0a\u0001\0\0\0g");
    }

    [Fact]
    public void Scores_are_BM25_with_statistics_from_all_shards()
    {
        var index = new SplitIndex("FT.CREATE i SCHEMA t TEXT");
        string[] texts = ["fox fox dog", "dog", "dog cat bird fish fox", "cat", "bird bird"];
        for (int key = 0; key < texts.Length; key++)
            index.Hash($"k{key}", "t", texts[key]);

        // Each document is replicated on two shards, so it counts twice in the statistics.
        double Score(double frequency, double length) =>
            Math.Log(1 + (10 - 4 + 0.5) / (4 + 0.5)) * frequency * 2.2
            / (frequency + 1.2 * (0.25 + 0.75 * length / 2.4));
        RespValue reply = index.Execute(SplitIndex.Line("FT.SEARCH i fox WITHSCORES"), RespProtocol.Resp3);
        reply["results"]!.Items.Select(hit => hit["score"]!.Double).ToArray().ShouldBe([Score(2, 3), Score(1, 5)], 1e-9);
    }

    [Fact]
    public void Every_stemmer_accepts_words_in_any_alphabet()
    {
        const string Alphabet = "aeinrstyklmuäöéışияыթ'";
        var random = new SeededRandom(1);
        var stemmer = new Stemmer();
        foreach (Language language in Enum.GetValues<Language>())
        {
            string[] words = ["ընկերներ", "книгами", "marcaíocht", "الكتاب", "άνθρωπος", "किताबें", "bukunya",
                .. Enumerable.Range(0, 300).Select(_ => string.Concat(
                Enumerable.Range(0, 2 + random.Below(8)).Select(_ => Alphabet[random.Below(Alphabet.Length)])))];
            words.Count(word =>
                stemmer.Stem(Encoding.UTF8.GetBytes(word), language).Length < Encoding.UTF8.GetByteCount(word))
                .ShouldBeGreaterThan(0, language.ToString());
        }
    }

    /// <summary>
    /// Runs a command and returns its reply as text, or null for a successful write or schema change.
    /// </summary>
    private string? Execute(CommandBuffer command, RespProtocol protocol)
    {
        object[] words = [.. Enumerable.Range(0, command.Count).Select(index => command[index].ToArray())];
        string Word(int index) => Encoding.UTF8.GetString(command[index]);
        IndexDefinition? next;
        SearchException? error;
        switch (Word(0))
        {
            case "FT.CREATE" when IndexDefinition.TryParse(command, out next, out _):
                _index = new SplitIndex(next);
                return null;
            case "FT.CREATE":
                IndexDefinition.TryParse(command, out _, out error);
                return $"(error) {error!.Message}";
            case "FT.ALTER" or "FT.SYNUPDATE":
                if (Word(0) == "FT.ALTER"
                    ? !_index!.Definition.TryAlter(command, out next, out error)
                    : !_index!.Definition.TryUpdateSynonyms(command, out next, out error))
                    return $"(error) {error.Message}";
                _index.Redefine(next);
                return null;
            case "HSET" or "SET":
                return (Word(0) == "SET" ? _index!.Json(Word(1), Word(2)) : _index!.Hash(Word(1), words[2..])) ? null : "not indexed";
            case "DEL":
                _index!.Delete(Word(1));
                return null;
            case "FT.SYNDUMP":
                return SplitIndex.Parse(to => _index!.Definition.WriteSynonyms(to, protocol)).ToString();
            case "FT.EXPLAIN" or "FT.EXPLAINCLI":
                return SplitIndex.Parse(to => Explanation.Write(_index!.Definition, command, to, protocol, Word(0) == "FT.EXPLAINCLI")).ToString();
            default:
                return _index!.Execute(command, protocol).ToString();
        }
    }
}
