using Torc.Protocols.Resp;

namespace Torc.Simulator.ActiveActive;

internal enum TokenType
{
    Hash,
    SortedSet,
    String,
    List,
}

/// <summary>A key to which each write adds a unique token, so its value shows which writes ran how often.</summary>
/// <param name="Generation">
/// Increases over time, so that clients move on to new keys and a single conflict report cannot account for every later
/// lost write.
/// </param>
/// <param name="Type">The data type.</param>
/// <param name="Owner">The only site that writes the key at a local level, or null if all sites do.</param>
/// <param name="HasGlobalWrites">All sites also write the key with scripts, transactions or list commands.</param>
internal readonly record struct TokenKey(long Generation, TokenType Type, int? Owner, bool HasGlobalWrites)
{
    public string Name => $"{Type}:{Generation}:{Owner}:{HasGlobalWrites}";

    public string[] Read => Type switch
    {
        TokenType.Hash => ["HGETALL", Name],
        TokenType.SortedSet => ["ZRANGE", Name, "0", "-1", "WITHSCORES"],
        TokenType.String => ["GET", Name],
        _ => ["LRANGE", Name, "0", "-1"],
    };

    public string[] Add(string token) => Type switch
    {
        TokenType.Hash => ["HINCRBY", Name, token, "1"],
        TokenType.SortedSet => ["ZINCRBY", Name, "1", token],
        TokenType.String => ["APPEND", Name, token + ","],
        _ => ["RPUSH", Name, token],
    };

    /// <summary>The tokens in a value. A token that was added more than once is listed twice.</summary>
    public string[] TokensIn(RespValue value) => Type switch
    {
        TokenType.String => value.Text.Split(',', StringSplitOptions.RemoveEmptyEntries),
        TokenType.List => [.. value.Items.Select(static item => item.Text)],
        _ =>
        [
            .. value.Items.Chunk(2)
                .SelectMany(static pair => Enumerable.Repeat(pair[0].Text, pair[1].Text == "1" ? 1 : 2)),
        ],
    };
}
