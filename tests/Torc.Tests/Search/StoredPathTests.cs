using System.Text;
using Torc.Protocols.Resp;
using Torc.Search.Definitions;

namespace Torc.Tests.Search;

public sealed class StoredPathTests
{
    [Fact]
    public void An_invalid_pattern_is_refused_in_a_new_field_but_a_stored_definition_loads()
    {
        const string Valid = "$.a[?@=~'(?:x)']", Invalid = "$.a[?@=~'(?=x)']";
        IndexDefinition.TryParse(Create(Invalid), out _, out SearchException? error).ShouldBeFalse();
        error!.Message.ShouldStartWith("ERR invalid regular expression");

        IndexDefinition.TryParse(Create(Valid), out IndexDefinition? definition, out _).ShouldBeTrue();
        byte[] stored = Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(definition.Encode()).Replace("(?:", "(?="));
        var index = new SplitIndex(IndexDefinition.Decode(stored).ShouldNotBeNull());
        index.Json("without", """{"b":1}""").ShouldBeTrue();
        index.Json("with", """{"a":["x"]}""").ShouldBeFalse();
        index.Keys("*").ShouldBe(["without"]);

        static CommandBuffer Create(string path) =>
            SplitIndex.Command("FT.CREATE", "i", "ON", "JSON", "SCHEMA", path, "AS", "a", "TAG");
    }

    [Theory]
    [InlineData("$ ")]
    [InlineData("$ .a")]
    public void A_path_with_a_space_after_the_root_still_parses(string path)
    {
        using CommandBuffer create = SplitIndex.Command("FT.CREATE", "i", "ON", "JSON", "SCHEMA", path, "TAG");
        IndexDefinition.TryParse(create, out _, out SearchException? error).ShouldBeTrue(error?.Message);
    }
}
