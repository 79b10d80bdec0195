using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Sql;

/// <summary>A character above U+FFFF is one character, although .NET stores it as a surrogate pair.</summary>
public sealed class UnicodeTests : IDisposable
{
    private readonly LoopSql _sql = new(new IndexedCluster(1, partitions: 4));

    [Theory]
    [InlineData("ltrim('😁a', '😀'), rtrim('a😀', '🨀'), btrim('😀😁x😀', '😀')", "😁a|a😀|😁x")]
    [InlineData("trim(both '😀😁' FROM '😁😀a😀b😁'), btrim('😀😀', '😀'), btrim(' a ', ''), rtrim(' a ')", "a😀b|| a | a")]
    [InlineData("initcap('𐐨𐐀 𠀀AB a😀b'), upper('𐐨'), lower('𐐀')", "𐐀𐐨 𠀀ab A😀B|𐐀|𐐨")]
    [InlineData("'a%😁' LIKE 'a😀%😁' ESCAPE '😀', 'ab' LIKE 'a😀%' ESCAPE '😀', '😀' LIKE '😀😀' ESCAPE '😀'", "t|f|t")]
    [InlineData("""'{"😀":1,"ﬁa":2}'::jsonb""", """{"ﬁa": 2, "😀": 1}""")]
    [InlineData(@"E'\ud83d\ude00', E'\U0001F600', E'\😀'", "😀|😀|😀")]
    [InlineData(@"'😀' ~ '^[😀😁]$', '😂' ~ '[😀😁]', '😂' ~ '^[^😀]$', '😀' ~ '[^😀]', 'a' ~ '[😀a]'", "t|f|t|f|t")]
    [InlineData(@"regexp_replace('a😀b🙏c🚀', '[😀-🙏]', '', 'g'), regexp_replace('a😀é', '[\x80-\x10FFFF]+', '-')", "abc🚀|a-")]
    [InlineData(@"'😀' ~ '^\U0001F600$', '😀' ~ '^\x1F600$', '😀' ~ '^\😀$', '😀😀' ~ '^\ud83d\ude00{2}$'", "t|t|t|t")]
    [InlineData(@"regexp_replace('a😀', '\Y', '-', 'g'), regexp_replace('😀', '[\u0080-\uFFFF]', '-')", "a😀-|😀")]
    [InlineData(@"regexp_replace('𠀀a 😀', '\W', '', 'g'), '𐐀' ~ '[[:upper:]]', '𐐀' ~ '[^[:alpha:]]'", "𠀀a|t|f")]
    [InlineData(@"'𐐀' ~* '𐐨', '𐐀' ~ '𐐨', '𐐀' ~* '[^𐐨]', regexp_replace('𠀀a', '\y', '-', 'g')", "t|f|f|-𠀀a-")]
    [InlineData(@"regexp_matches('𠀀1 b2', '(\w)(\d)', 'g')", "{𠀀,1};{b,2}")]
    public void Functions_work_on_whole_characters(string expressions, string expected) =>
        _sql.ShouldAnswer(expected, "SELECT " + expressions);

    [Theory]
    [InlineData(@"E'\ud83d'")]
    [InlineData(@"E'\ude00\ud83d'")]
    [InlineData(@"E'\ud83dx'")]
    public void Half_of_a_surrogate_pair_is_refused(string literal) => _sql.Run("SELECT " + literal).ShouldBe("42601");

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    public void An_error_message_truncates_a_value_at_a_character_boundary(string start)
    {
        _sql.Run($"SELECT ('{start}' || repeat('😀', 5000))::int").ShouldBe("22P02");
        _sql.Error!.Message.EndsWith("😀…\"", StringComparison.Ordinal).ShouldBeTrue();
    }

    public void Dispose() => _sql.Dispose();
}
