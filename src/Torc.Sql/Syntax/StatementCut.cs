namespace Torc.Sql.Syntax;

/// <summary>How far a text belongs to its first statement, for those who read statements line by line.</summary>
/// <param name="Start">Of the first token; <paramref name="End"/> if there is none.</param>
/// <param name="End">At the semicolon; else where a quote or a comment begins that is not closed; else the length of the text.</param>
/// <param name="IsEnded">A semicolon stands at <paramref name="End"/>.</param>
public readonly record struct StatementCut(int Start, int End, bool IsEnded)
{
    /// <summary>Passes over mistakes: the parser tells of them.</summary>
    public static StatementCut Of(string text, int from)
    {
        var lexer = new Lexer(text, from) { ReadsEscapes = false };
        for (int start = text.Length, passed = from; ;)
        {
            try
            {
                Token token = lexer.Next();
                (start, passed) = (Math.Min(start, token.At), token.End);
                if (token is { Kind: TokenKind.End } or { Kind: TokenKind.Sign, Text: ";" })
                    return new StatementCut(start, token.At, token.Kind == TokenKind.Sign);
            }
            catch (SqlException open) when (open.Message.StartsWith("unterminated", StringComparison.Ordinal))
            {
                int end = open.At > passed && text[open.At - 1] is 'e' or 'E' && text[open.At] == '\'' ? open.At - 1 : open.At;
                return new StatementCut(Math.Min(start, end), end, IsEnded: false);
            }
            catch (SqlException mistake)
            {
                start = Math.Min(start, mistake.At);
            }
        }
    }
}
