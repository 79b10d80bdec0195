using System.Text;

namespace Torc.Tests.Architecture;

/// <summary>
/// A minimal C# lexer for the structure tests. It replaces comments and literals, including the expressions in
/// interpolated strings, with spaces, and keeps line breaks. Every brace and word that remains is code.
/// </summary>
internal sealed class CodeText
{
    private readonly string _source;
    private readonly StringBuilder _code;
    private int _at;

    private CodeText(string source)
    {
        _source = source;
        _code = new StringBuilder(source);
    }

    public static string Blank(string source)
    {
        var text = new CodeText(source);
        while (text._at < source.Length)
            text.Step();
        return text._code.ToString();
    }

    private void Step()
    {
        if (IsAt("//"))
            Skip(_source.IndexOf('\n', _at) is >= 0 and int end ? end : _source.Length);
        else if (IsAt("/*"))
            Skip(_source.IndexOf("*/", _at + 2, StringComparison.Ordinal) + 2);
        else if (IsAt("'"))
            SkipCharacter();
        else if (!TrySkipString())
            _at++;
    }

    private void SkipCharacter()
    {
        int end = _at + 1;
        end += _source[end] == '\\' ? 2 : 1;
        while (_source[end] != '\'')
            end++;
        Skip(end + 1);
    }

    private bool TrySkipString()
    {
        int start = _at, dollars = 0;
        bool isVerbatim = false;
        for (; start < _source.Length && _source[start] is '$' or '@'; start++)
        {
            dollars += _source[start] == '$' ? 1 : 0;
            isVerbatim |= _source[start] == '@';
        }
        if (start >= _source.Length || _source[start] != '"')
            return false;
        int quotes = 0;
        while (start + quotes < _source.Length && _source[start + quotes] == '"')
            quotes++;
        Skip(start);
        if (quotes >= 3 && !isVerbatim)
            SkipRaw(quotes);
        else if (quotes == 2 && !isVerbatim)
            Skip(_at + 2);
        else
            SkipQuoted(dollars > 0, isVerbatim);
        return true;
    }

    private void SkipRaw(int quotes)
    {
        int end = _source.IndexOf(new string('"', quotes), _at + quotes, StringComparison.Ordinal) + quotes;
        while (end < _source.Length && _source[end] == '"')
            end++;
        Skip(end);
    }

    private void SkipQuoted(bool isInterpolated, bool isVerbatim)
    {
        Skip(_at + 1);
        while (_source[_at] != '"' || (isVerbatim && IsAt("\"\"")))
        {
            if (isVerbatim && IsAt("\"\""))
                Skip(_at + 2);
            else if (!isVerbatim && _source[_at] == '\\')
                Skip(_at + 2);
            else if (isInterpolated && (IsAt("{{") || IsAt("}}")))
                Skip(_at + 2);
            else if (isInterpolated && _source[_at] == '{')
                SkipInterpolation();
            else
                Skip(_at + 1);
        }
        Skip(_at + 1);
    }

    private void SkipInterpolation()
    {
        int depth = 0;
        do
        {
            depth += _source[_at] == '{' ? 1 : _source[_at] == '}' ? -1 : 0;
            if (_source[_at] == '\'')
                SkipCharacter();
            else if (!TrySkipString())
                Skip(_at + 1);
        } while (depth > 0);
    }

    private bool IsAt(string token) => string.CompareOrdinal(_source, _at, token, 0, token.Length) == 0;

    private void Skip(int end)
    {
        for (; _at < end; _at++)
        {
            if (_source[_at] is not ('\n' or '\r'))
                _code[_at] = ' ';
        }
    }
}
