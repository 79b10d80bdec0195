using System.Text;
using Torc.Cli.Client;
using Torc.Cli.Feeds;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;

namespace Torc.Tests.Cli.Feeds;

public sealed class FeedFollowerTests : IDisposable
{
    private const string End = "*-1\r\n";

    private static readonly string Info =
        RespArray(Bulk("db"), ":0\r\n", Bulk("streams"), RespArray(Words("key s start-id 5-0 last-id 9-0")));

    private readonly TemporaryDirectory _directory = new();
    private readonly MemoryStream _output = new();

    private string Checkpoint => _directory.File("checkpoint");

    [Theory]
    [InlineData("key k time 7 txn 12 new a\n\"", """ "key":"k","time":7,"txn":"12","new":"a\n\"" """)]
    [InlineData(
        "expires 8 del:x  reset 1 new:a:b 1 expires:a:b 9 new: 2",
        """ "expires":8,"del":["x"],"reset":true,"new":{"a:b":"1","":"2"},"field_expires":{"a:b":9} """)]
    [InlineData(
        "key k event hset new:\u00ff v", """ "base64":true,"key":"aw==","event":"hset","new":{"/w==":"dg=="} """)]
    public void An_entry_becomes_one_line_of_JSON(string fields, string json)
    {
        Follow(FollowFrom.Oldest, Batch("6-0", fields));

        Encoding.UTF8.GetString(_output.ToArray()).ShouldBe($$"""{"stream":0,"id":"6-0",{{json.Trim()}}}""" + "\n");
    }

    [Fact]
    public void A_checkpoint_overrides_the_starting_point()
    {
        Follow(FollowFrom.Oldest, Batch("6-0", "key k"));

        Follow(FollowFrom.Now, End).ShouldBe(["XREAD COUNT 256 STREAMS s 6-0"]);
    }

    [Fact]
    public void An_entry_that_was_not_written_is_not_in_the_checkpoint()
    {
        _output.Dispose();

        Should.Throw<ObjectDisposedException>(() => Follow(FollowFrom.Oldest, Batch("6-0", "key k")));

        File.ReadAllText(Checkpoint).ShouldBe("s 5-0\n");
    }

    [Fact]
    public void A_trimmed_start_leaves_no_checkpoint_that_would_hide_the_gap()
    {
        Should.Throw<RefusedException>(() => Follow(FollowFrom.Start, "-FEEDGAP trimmed\r\n"));

        File.Exists(Checkpoint).ShouldBeFalse();
    }

    [Fact]
    public void A_refused_batch_is_requested_again_with_fewer_entries() =>
        Follow(FollowFrom.Oldest, "-ERR too large\r\n", End)
            .ShouldBe(["XREAD COUNT 256 STREAMS s 5-0", "XREAD COUNT 128 STREAMS s 5-0"]);

    [Fact]
    public void The_oldest_entry_is_looked_up_again_if_it_was_just_trimmed() =>
        Follow(FollowFrom.Oldest, "-FEEDGAP trimmed\r\n", Info.Replace("5-0", "7-0", StringComparison.Ordinal), End)[^1]
            .ShouldEndWith("s 7-0");

    [Theory]
    [InlineData("")]
    [InlineData("other 6-0\n")]
    [InlineData("s $\n")]
    [InlineData("s 6-0\nt 6-0\n")]
    public void An_invalid_checkpoint_file_is_refused_and_left_unchanged(string text)
    {
        File.WriteAllText(Checkpoint, text);

        Should.Throw<SettingException>(() => Follow(FollowFrom.Oldest));

        File.ReadAllText(Checkpoint).ShouldBe(text);
    }

    public void Dispose()
    {
        _output.Dispose();
        _directory.Dispose();
    }

    private static string Bulk(string text) => $"${text.Length}\r\n{text}\r\n";

    private static string RespArray(params string[] items) => $"*{items.Length}\r\n{string.Concat(items)}";

    private static string Words(string text) => RespArray([.. text.Split(' ').Select(Bulk)]);

    private static string Batch(string id, string fields) => RespArray(RespArray(Bulk("s"), RespArray(RespArray(Bulk(id), Words(fields)))));

    /// <summary>
    /// Runs a follower against scripted replies, and returns the commands that it sent after TORC.FEED INFO.
    /// </summary>
    private List<string> Follow(FollowFrom from, params string[] replies)
    {
        var cluster = new ScriptedConnection([Info, .. replies]);
        new FeedFollower(cluster, _output, _output.Flush) { Checkpoint = new(Checkpoint), StopsAtEnd = true }
            .Run("feed", from);
        return cluster.Commands[1..];
    }

    private sealed class ScriptedConnection(string[] replies) : IFeedConnection
    {
        public List<string> Commands { get; } = [];

        public RespValue Call(long database, params string[] command)
        {
            ReadOnlySpan<byte> bytes = Encoding.Latin1.GetBytes(replies[Commands.Count]);
            Commands.Add(string.Join(' ', command));
            new RespReplyReader(RespReplyLimits.Default).Read(ref bytes, out RespValue? reply, out _);
            return reply!.IsError ? throw new RefusedException(reply.Text) : reply;
        }
    }
}
