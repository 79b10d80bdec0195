namespace Torc.Tests.Architecture;

/// <summary>A long function usually does several things. The limit leaves room for wrapping lines.</summary>
public sealed class SizeTests
{
    private const int MemberLinesMax = 80;

    [Fact]
    public void Members_are_short()
    {
        var tooLong = new List<string>();
        foreach (string path in Repository.CodeFiles)
        {
            foreach (CodeMember member in CodeBlocks.MembersOf(Repository.Read(path)))
            {
                if (member.Lines > MemberLinesMax)
                    tooLong.Add($"{path}:{member.FirstLine}: {member.Lines} lines");
            }
        }
        tooLong.ShouldBeEmpty();
    }

    [Fact]
    public void Braces_in_literals_and_comments_do_not_affect_member_detection()
    {
        const string Source = """"
            namespace A;
            public sealed class B
            {
                private const string C = "{ \" {";
                public string D(int one) // {
                {
                    char brace = '{', quote = '\'';
                    return $"{(one > 0 ? "}" : $"{{{one}")}" + @"{""{" + """ { """;
                }

                public int E
                {
                    get => 1;
                }
            }
            """";
        CodeBlocks.MembersOf(Source).Select(member => (member.FirstLine, member.Lines)).ShouldBe([(5, 5), (11, 4)]);
    }
}
